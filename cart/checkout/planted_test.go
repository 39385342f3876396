package checkout_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// faults are statements that are put before a piece of source, and the check of the simulation that has to find each.
var faults = []struct{ name, file, before, statement, foundBy string }{
	{"keys without operation ids", "../rules/claim.go", "return func(d crdt.Dot) []SaleKey", "clear(records)", "sold-twice"},
	{"keys without the number of sales", "close.go", "var soldBy ID", "sale.Turns = nil", "sold-both"},
	{"keys without that of guests' carts", "open.go", "slices.SortFunc(carts,", "carts = []cart.ID{id}", "sold-both"},
	{
		"a cart cleared of more than was seen", "../rules/claim.go", "d := event.Cancel(s, live)",
		"live = event.Clear(s).Cancelled", "vanished",
	},
	{ // the outbox is up to the ledger, so this is planted in that of the simulation
		"an outbox written after the commit", "harness_ledger_test.go", "l.change(r, checkout.Completed)",
		`defer func(before []event) { l.outbox = before }(l.outbox)
		afterwards = func() { l.outbox = append(l.outbox, event{s.ID, checkout.Completed}) }`, "outbox",
	},
}

// TestPlantedFaults checks the checks. It builds the tests once more, from copies of the sources in which the environment turns
// on one fault or another.
func TestPlantedFaults(t *testing.T) {
	sources := map[string]string{}
	insert := func(file, before, text string) {
		source := cmp.Or(sources[file], strings.Replace(string(must(os.ReadFile(file))), "import (", `import (planted "os"`, 1))
		equal(t, "how often "+file+" has "+before, strings.Count(source, before), 1)
		sources[file] = strings.Replace(source, before, text+"\n"+before, 1)
	}
	for _, f := range faults {
		insert(f.file, f.before, fmt.Sprintf(`if planted.Getenv("FAULT") == %q { %s }`, f.name, f.statement))
	}
	insert("harness_ledger_test.go", `r, err := l.withRow(ctx, "Sell"`,
		`var afterwards func(); defer func() { if afterwards != nil { l.send(ctx, "", afterwards) } }()`)
	if testing.Short() {
		t.Skip("builds a test binary")
	}
	binary := buildWith(t, sources)
	for _, f := range faults {
		run := exec.Command(binary, "-test.run=^TestSimulation$", "-seeds=3000")
		run.Env = append(os.Environ(), "FAULT="+f.name)
		out, err := run.CombinedOutput()
		found := regexp.MustCompile(`FAIL: TestSimulation/(\d+) .*\n.*: (` + f.foundBy + `: .*)`).FindSubmatch(out)
		if err == nil || found == nil {
			t.Errorf("%s: not found by %s:\n%s", f.name, f.foundBy, out)
			continue
		}
		t.Logf("%s: seed %s: %s", f.name, found[1], found[2])
	}
}

// buildWith returns a binary of these tests, with other sources in the place of some files.
func buildWith(t *testing.T, sources map[string]string) string {
	dir, replace := t.TempDir(), map[string]string{}
	write := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		return must(path, os.WriteFile(path, content, 0o600))
	}
	for file, source := range sources {
		replace[must(filepath.Abs(file))] = write(filepath.Base(file), []byte(source))
	}
	overlay, binary := write("overlay.json", must(json.Marshal(map[string]any{"Replace": replace}))), filepath.Join(dir, "planted.test")
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", overlay, "-o", binary).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return binary
}

package planted

import (
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// bug is a change to one line or a few of a file, after which the simulation has to fail.
type bug struct {
	name     string
	folder   string // in or below which that file is
	old, new string
	by       []string // the checkers that may be the first to see it
	often    string   // the fault that brings it to light; none: any
	first    int      // the seed to begin with, as those before it find nothing
}

var bugs = []bug{
	{
		"own slots until the end", "gossip",
		"if !c.draining {", "if c != nil {",
		[]string{"dirty-read", "lost-write", "placement", "convergence"},
		"resize",
		84,
	},
	{
		"leave before others have what the database lacks", "cart",
		"s.replicator.HandedOver()", "s.replicator.Peers() > 0",
		[]string{"dirty-read", "lost-write"},
		"",
		65,
	},
	{
		"skip the wait for acknowledgements", "cart",
		"if err := s.awaitSafe(ctx, r, ch, q.Durability); err != nil {", "if err := ctx.Err(); err != nil {",
		[]string{"dirty-read", "lost-write"},
		"",
		1,
	},
	{
		"join a delta without its base", "crdt",
		"if !s.VV.Descends(d.Base) {", "if false {",
		[]string{"lost-write", "resurfaced", "equal-bytes"},
		"",
		1,
	},
	{
		"merge deltas by the present state", "cart",
		"e.delta = crdt.Merge(e.delta, delta)",
		"e.delta = &crdt.Delta{State: crdt.Merge(e.delta, delta).State, Base: crdt.Merge(e.delta, delta).Base}",
		[]string{"resurfaced", "equal-bytes"},
		"",
		2,
	},
	{
		"reuse a replica id", "cart",
		"r.latest, r.stored = stored, extentOf(stored)",
		"r.latest, r.stored, r.replica = stored, extentOf(stored), crdt.ReplicaID(id[1])+1",
		[]string{"unique-dots", "lost-write", "equal-bytes", "dirty-read", "convergence", "resurfaced"},
		"",
		1,
	},
	{
		"overwrite a snapshot", "internal/sim",
		"state = crdt.Join(state, c.State)", "state = c.State",
		[]string{"dirty-read", "lost-write", "convergence"},
		"",
		1,
	},
	{
		"drop the rejoin loop", "gossip",
		"if now.Before(r.next) {", "if now.Before(r.next) || r.pause == rejoinEvery {",
		[]string{"convergence"},
		"",
		2,
	},
	{
		"count an alias twice", "crdt",
		"if counted {", "if counted && false {",
		[]string{"counted-twice"},
		"",
		8,
	},
	{
		"serve a fragment as the whole cart", "cart",
		"if err != nil && r.durable == nil && !began {", "if err != nil && r.durable == nil && !began && !sh.keeps(id) {",
		[]string{"part"},
		"",
		523,
	},
	{
		"readers see what is not durable", "cart",
		"return s.shown(r.durable, a), nil", "return r.latest, nil",
		[]string{"dirty-read"},
		"",
		2,
	},
	{
		"evict what the store lacks", "cart",
		"!r.differs && !r.dirty()", "!r.differs",
		[]string{"dirty-read", "lost-write"},
		"",
		7,
	},
	{
		"take one holder for enough", "cart",
		"c.safe = r.service.enough(c.holders, c.author)", "c.safe = true",
		[]string{"dirty-read"},
		"",
		4,
	},
	{
		"mark as stored what was not taken", "cart",
		"r.stored = r.stored.join(extentOf(r.taken))", "r.stored = r.stored.join(extentOf(r.latest))",
		[]string{"dirty-read", "lost-write", "convergence"},
		"",
		10,
	},
	{
		"lose held fragments at a load", "cart",
		"\t\t\t_ = s.joinOne(r, f.delta(), f.safe, f.sender) // it fits\n", "\t\t\t_ = f\n",
		[]string{"dirty-read", "lost-write", "part"},
		"",
		2,
	},
	{
		"take a commit to a node's own file for safe", "cart",
		"return s.replicator == nil || s.shared }", "return true }",
		[]string{"dirty-read"},
		"",
		6,
	},
	{
		"acknowledge what was refused", "gossip",
		"p.refuse(index, lacks)", "_ = lacks",
		[]string{"dirty-read", "lost-write"},
		"",
		1,
	},
	{
		"forget what was not joined when a link comes up", "gossip",
		"if equal {", "if equal || true {",
		[]string{"convergence", "dirty-read"},
		"",
		6,
	},
	{
		"take for saved what a database had once", "cart",
		"!saving {\n\t\tr.stored = stored", "!saving {\n\t\tr.stored = r.stored.join(stored)",
		[]string{"came-back"},
		"go back",
		26,
	},
	{
		"look only at what the database has", "cart",
		"case found && is == version, !found && !shared:", "case found && is == version, !found:",
		[]string{"came-back"},
		"go back",
		35,
	},
	{
		"pass on what was passed on", "gossip",
		"if own || forwarded {", "if own {",
		[]string{"forward"},
		"resize",
		66,
	},
	{
		"end a handover before all owners have the slot", "gossip",
		"if !p.handedOver.has(slot) {", "if false {",
		[]string{"convergence", "dirty-read", "lost-write", "left-over"},
		"resize",
		577,
	},
	{
		"let go of a slot with its ownership", "gossip",
		"c.beginHandover(lost)", "_ = lost",
		[]string{"dirty-read", "lost-write", "convergence"},
		"resize",
		84,
	},
	{
		"give a newcomer nothing of what the database lacks", "gossip",
		"if !known.has(slot) {", "if !known.has(slot) && false {",
		[]string{"dirty-read", "lost-write", "part"},
		"restart all",
		25,
	},
	{
		"be ready before the others gave what the database lacks", "gossip",
		"p.needsSync && !left.empty():", "p.needsSync && !left.empty() && false:",
		[]string{"dirty-read", "lost-write"},
		"restart all",
		165,
	},
	{
		"tell who follows a cart of what comes while it is not in memory only", "cart",
		"r.service.shard(r.id).tell(r.id)", "_ = r.id",
		[]string{"stale"},
		"",
		1,
	},
	{
		"let who follows a cart wait at a node that has lost it", "cart",
		"if changed.has(id) {\n\t\t\t\tn.tell()", "if false && changed.has(id) {\n\t\t\t\tn.tell()",
		[]string{"stale"},
		"resize",
		11,
	},
	{
		"purge by the clock of this node alone", "cart",
		"now, err := s.agreedTime(ctx)", "now, err := s.now(), error(nil)\ns.purges.many = 1 // for a day",
		[]string{"purged"},
		"purge",
		9,
	},
	{
		"take carts for old that were made while the clock was behind", "cart",
		"if step > 0 {", "if false {",
		[]string{"session", "lost-write", "liveness", "dirty-read", "purged"},
		"long ago",
		6,
	},
	{
		"refuse what a clock wrote that had leapt", "cart",
		"const maxAhead = 100 * 365 * 24 * time.Hour", "const maxAhead = 5 * time.Minute",
		[]string{"convergence", "liveness", "lost-write"},
		"set back",
		1,
	},
	{
		"believe a clock that has leapt", "cart",
		"s.clock.last.Store(&next)", "next.off, next.slow = 0, nil\ns.clock.last.Store(&next)",
		[]string{"counted-twice", "session", "lost-write", "dirty-read", "unreadable"},
		"leap",
		9,
	},
	{
		"measure the time that passes by the clock on the wall", "cart",
		"return int64(s.passed() + 24*time.Hour)", "return s.now().UnixNano()",
		[]string{"convergence", "liveness", "dirty-read", "came-back", "left-over"},
		"set back",
		43,
	},
	{
		"take a context for seen without its checkpoints", "cart",
		".find(name); !found {\n\t\t\treturn false", ".find(name); !found {\nreturn true",
		[]string{"session"},
		"",
		9,
	},
	{
		"leave out the checkpoints that one builds on", "cart",
		"todo = append(todo, one.checkpoints...)", "_ = todo",
		[]string{"resurfaced", "quantity", "lost-write"},
		"",
		9,
	},
	{
		"let a checkpoint come before what it covers", "cart",
		"event.Observe(e.state, d)", "_ = d",
		[]string{"session", "resurfaced", "lost-write", "quantity"},
		"",
		71,
	},
	{
		"keep the vector short by going on under a replica id that is in it", "cart",
		"r.latest, r.stored = stored, extentOf(stored)",
		"r.latest, r.stored = stored, extentOf(stored)\nif len(stored.VV) > 1 { r.replica = stored.VV[0].Replica }",
		[]string{"unique-dots", "equal-bytes"},
		"",
		1,
	},
}

// bugsBetweenRegions are bugs that it takes several regions to see.
var bugsBetweenRegions = []bug{
	{
		"take nothing from a region whose clocks are ahead", "cart",
		"const maxAhead = 100 * 365 * 24 * time.Hour", "const maxAhead = 5 * time.Minute",
		[]string{"convergence"},
		"drift",
		1,
	},
	{
		"a bridge acknowledges before it delivers", "gossip",
		"\tif x.process == 0 {\n",
		"\tif x.process == 0 {\n" +
			"c.sendToRegion(r, &envelope{process: x.origin, item: item{kind: kindReceipt, n: x.receipt, m: 1}})\n",
		[]string{"dirty-read", "lost-write"},
		"",
		130,
	},
	{
		"count who refused to hold", "gossip",
		"if it.m == 0 || k.held == nil", "if k.held == nil",
		[]string{"dirty-read", "lost-write"},
		"",
		130,
	},
	{
		"compare regions for a reason only", "gossip",
		"return p.region != nil && !p.shared.empty()", "return false && !p.shared.empty()",
		[]string{"convergence"},
		"",
		29,
	},
	{
		"be active before the region was compared with others", "gossip",
		"return p.up && p.needsSync }) {", "return false }) {",
		[]string{"recovery"},
		"lose a region",
		88,
	},
}

var bugsOfCustomers = []bug{
	{
		"leave late writes behind", "cart",
		"return by.Rejoin(hers, id, guest), nil", "return nil, nil",
		[]string{"lost-write", "resurfaced"},
		"",
		3,
	},
	{
		"keep a cart that went into an erased one", "cart",
		"_, err := s.eraseGuest(ctx, id, Default)", "var err error",
		[]string{"resurfaced"},
		"",
		16,
	},
	{
		"sweep while a region is cut off", "cart",
		"for s.caughtUp() {", "for {",
		[]string{"lost-write"},
		"",
		8,
	},
	{
		"show what an old backup brings back", "cart",
		"return withoutLapsed(s)", "return s",
		[]string{"resurfaced"},
		"",
		5,
	},
}

// TestPlantedBugs checks that the checkers check something: with any of these bugs in the sources, some
// of the first seeds fail, and by the checker that is there for it.
func TestPlantedBugs(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a test binary for each of them")
	}
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	turns := make(chan struct{}, runtime.GOMAXPROCS(0))
	run := func(b *bug, test string, env ...string) {
		t.Run(strings.ReplaceAll(b.name, " ", "-"), func(t *testing.T) {
			t.Parallel()
			turns <- struct{}{}
			defer func() { <-turns }()
			b.catch(t, root, test, env...)
		})
	}
	for i := range bugs {
		run(&bugs[i], "TestSimulation", "REGIONS=1")
	}
	for i := range bugsBetweenRegions {
		run(&bugsBetweenRegions[i], "TestSimulation", "REGIONS=2")
	}
	for i := range bugsOfCustomers {
		run(&bugsOfCustomers[i], "TestCustomers", "REGIONS=2")
	}
}

var verdict = regexp.MustCompile(`seed (\d+): ([a-z-]+): .*`)

// catch builds package sim with the bug and runs it.
func (b *bug) catch(t *testing.T, root, test string, env ...string) {
	dir := t.TempDir()
	overlay := b.overlay(t, root, dir)
	binary := filepath.Join(dir, "sim.test")
	build := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", overlay, "-o", binary, "./internal/sim")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	run := exec.Command(binary, "-test.run=^"+test+"$")
	run.Dir = dir
	run.Env = append(append(os.Environ(), "SEEDS=300", "FIRST="+strconv.Itoa(b.first), "FAILURES=1", "FAULT="+b.often), env...)
	out, err := run.CombinedOutput()
	if err == nil {
		t.Fatal("no seed fails")
	}
	found := verdict.FindSubmatch(out)
	switch {
	case found == nil:
		t.Fatalf("%v: %s", err, out)
	case !slices.Contains(b.by, string(found[2])):
		t.Fatalf("caught by another checker than any of %v: %s", b.by, found[0])
	}
	t.Logf("%s", found[0])
}

// overlay writes the file with the bug in it, and the list of files that stand for others.
func (b *bug) overlay(t *testing.T, root, dir string) string {
	path, source := b.find(t, root)
	mutant := filepath.Join(dir, filepath.Base(path))
	replaced := strings.Replace(source, b.old, b.new, 1)
	if err := os.WriteFile(mutant, []byte(replaced), 0o600); err != nil {
		t.Fatal(err)
	}
	list, err := json.Marshal(map[string]any{"Replace": map[string]string{path: mutant}})
	if err != nil {
		t.Fatal(err)
	}
	overlay := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(overlay, list, 0o600); err != nil {
		t.Fatal(err)
	}
	return overlay
}

// find returns the one file that has what the bug is planted in. Of tests, only the simulation's own are looked at.
func (b *bug) find(t *testing.T, root string) (path, source string) {
	found := 0
	err := filepath.WalkDir(filepath.Join(root, b.folder), func(file string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") && filepath.Base(filepath.Dir(file)) != "sim" {
			return err
		}
		text, err := os.ReadFile(file)
		if n := strings.Count(string(text), b.old); n > 0 {
			path, source, found = file, string(text), found+n
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if found != 1 {
		t.Fatalf("%s has %d times what the bug is planted in, not once: %q", b.folder, found, b.old)
	}
	return path, source
}

// TestBugsFitTheSources tells at once, and without a build, when a line was changed that a bug is planted in.
func TestBugsFitTheSources(t *testing.T) {
	for _, b := range slices.Concat(bugs, bugsBetweenRegions, bugsOfCustomers) {
		t.Run(b.name, func(t *testing.T) { b.find(t, "../../..") })
	}
}

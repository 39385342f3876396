package tiers

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

const defaultTier = "go test ./...\n"

// unrun returns the tests that no tier runs. A long run suffices only for a test that is skipped without a flag.
func unrun(tests []test, tiers, longRuns []command) (missed []test) {
	for _, test := range tests {
		runs := func(c command) bool { return c.runs(test) }
		inLongRun := len(test.needsFlags) > 0 && slices.ContainsFunc(longRuns, runs)
		if !inLongRun && !slices.ContainsFunc(tiers, runs) {
			missed = append(missed, test)
		}
	}
	return missed
}

func TestEveryTestIsInATier(t *testing.T) {
	tests := findTests(t, testutil.Path())
	release := append(parseCommands(defaultTier, ""), commandsOf(t, "release-checks")...)
	longRuns := commandsOf(t, "long-runs")
	for _, test := range unrun(tests, release, longRuns) {
		t.Errorf("%s runs in no tier; change its name, its build tag or its conditions, or a target of the release tier", test)
	}
	for _, c := range slices.Concat(commandsOf(t, "change-checks"), release, longRuns) {
		if !slices.ContainsFunc(tests, c.runs) {
			t.Errorf("this command runs no test: %s", c.text)
		}
	}
}

// The Go tests in these directories name the JavaScript files that they run.
func TestEveryScriptIsRun(t *testing.T) {
	for _, dir := range []string{"test/browser", "test/example"} {
		var sources string
		for _, file := range glob(t, dir, "*_test.go") {
			sources += testutil.ReadFile(t, dir, file)
		}
		for _, script := range glob(t, dir, "*.test.js") {
			name := strings.TrimSuffix(script, ".test.js")
			if !strings.Contains(sources, `"`+name+`"`) && !strings.Contains(sources, `"`+script+`"`) {
				t.Errorf("no Go test in %s runs %s", dir, script)
			}
		}
	}
}

func glob(t *testing.T, dir, pattern string) (names []string) {
	t.Helper()
	paths, err := filepath.Glob(testutil.Path(dir, pattern))
	if err != nil || len(paths) == 0 {
		t.Fatalf("%s has no files %s (error: %v)", dir, pattern, err)
	}
	for _, path := range paths {
		names = append(names, filepath.Base(path))
	}
	return names
}

func TestMissedTestsAreFound(t *testing.T) {
	root := t.TempDir()
	for name, source := range map[string]string{
		"plain/a_test.go": `package p
			var soak, unused = flag.Bool("soak", false, ""), flag.Bool("unused", false, "")
			func TestPlain(t *testing.T) {}
			func TestSlow(t *testing.T) { testutil.SkipUnlessLong(t) }
			func TestSoak(t *testing.T) { if !*soak { t.Skip() } }
			func TestMissedTier(t *testing.T) { testutil.SkipUnlessRelease(t) }
			func TestMissedSize(t *testing.T) { if !testutil.FullSize() { t.Skip() } }
			func TestMissedFlag(t *testing.T) { helper(t) }
			func helper(t *testing.T) { switch { case !*unused: t.Skip() } }`,
		"plain/b_test.go":         "//go:build release\n\npackage p\nfunc FuzzMissedTag(f *testing.F) {}",
		"plain/c_windows_test.go": "package p\nfunc TestMissedSystem(t *testing.T) {}",
		"upgrade/a_test.go": "//go:build release\n\npackage p\n" + `func TestUpgrade(t *testing.T) {}
			func TestMissedFilter(t *testing.T) {}
			func TestUpgradeMissedSkip(t *testing.T) {}`,
		"nested/go.mod":          "module nested",
		"nested/a_test.go":       "package p\nfunc TestNested(t *testing.T) {}",
		"nested/inner/a_test.go": "package p\nfunc TestMissedModule(t *testing.T) {}",
	} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(source), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	tiers := parseCommands(defaultTier+`A=b go test -tags e2e m/plain
		go test -tags=release ./upgrade \
			-run '^TestUpgrade/a b' -skip Skip
		go test -race -tags release ./...
		go test -C nested .`, "m")
	longRuns := parseCommands("go test -tags release ./plain ./upgrade -run 'Soak|Filter|Flag' -soak", "m")

	tests := findTests(t, root)
	missed := unrun(tests, tiers, longRuns)
	for _, candidate := range tests {
		got := slices.ContainsFunc(missed, func(m test) bool { return m.name == candidate.name })
		if want := strings.Contains(candidate.name, "Missed"); got != want {
			t.Errorf("%s is reported as missed: got %t, want %t", candidate, got, want)
		}
	}
	if len(tests) != 13 {
		t.Errorf("got the tests %v, want 13", tests)
	}
}

package mutation

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/overlay"
)

// writeBug is a bug that loses a write in code that the simulation replaces or rarely reaches.
type writeBug struct {
	name     string
	old, new string
	test     string // of the default tier
	message  string // part of the assertion that must fail
}

// writeBugs has the bugs of each package.
var writeBugs = map[string][]writeBug{
	"cart/sqlite": {
		{
			"keep the journal's old file spare", "j.spare = false", "j.spare = true",
			"TestRotationKeepsUncoveredBatches", "lost acknowledged changes",
		},
		{
			"take a replayed file for spare", "j.spare = contents[1-newer].last <= j.last", "j.spare = true",
			"TestRotationKeepsReplayedBatches", "lost acknowledged changes",
		},
	},
	"cart/postgres": {
		{
			"ignore a failed COMMIT", "if err := done(); err != nil {", "if err := done(); false {",
			"TestEachStatementFails/conflict", "false success",
		},
		{
			"delete fragments after a lost compare-and-set", "return conflicted[f.id]", "return false",
			"TestEachStatementFails/race", "lost change",
		},
	},
	"cart/internal/resident": {
		{
			"accept a change into an evicted cart",
			"sh.mu.Unlock()\n\t\tr.mu.Lock()\n\t\tif r.phase == evicted {",
			"sh.mu.Unlock(); r.mu.Lock(); if false {",
			"TestChangeSurvivesEvictionBeforeTheLock", "the node has nothing to save",
		},
	},
	"gossip/replication": {
		{
			"acknowledge an incomplete item", "if last && !whole {", "if false && last && !whole {",
			"TestIncompletePayloadIsNotHeld", "was counted as holding",
		},
	},
}

func plantWriteBugs(t *testing.T, dir string, bugs []writeBug) *overlay.Overlay {
	var all []bug
	for _, b := range bugs {
		all = append(all, bug{name: b.name, folder: dir, old: b.old, new: b.new})
	}
	return plant(t, all)
}

// TestWriteBugsFitTheSources fails without building anything if the code that a bug is planted in has changed.
func TestWriteBugsFitTheSources(t *testing.T) {
	for dir, inPackage := range writeBugs {
		plantWriteBugs(t, dir, inPackage)
	}
}

func TestPlantedWriteBugs(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	for dir, inPackage := range writeBugs {
		binary := plantWriteBugs(t, dir, inPackage).BuildTest(dir)

		for _, b := range inPackage {
			b.expectCaught(t, binary, dir)
		}
	}
}

// expectCaught runs the bug's test in binary, which has the tests of the package in dir.
func (b writeBug) expectCaught(t *testing.T, binary, dir string) {
	run := exec.CommandContext(t.Context(), binary, "-test.run=^"+b.test+"$", "-test.timeout=5m", "-test.v")
	run.Dir = testutil.Path(dir)
	run.Env = append(os.Environ(), "PLANTED="+b.name)

	out, err := run.CombinedOutput()
	if err == nil || !strings.Contains(string(out), b.message) {
		t.Errorf("%s: %s does not fail with %q:\n%s", b.name, b.test, b.message, out)
	}
}

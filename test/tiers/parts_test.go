package tiers

import (
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"cartd/internal/testutil"
)

func TestPartsRunEveryStepOnce(t *testing.T) {
	runs := make(map[string]int)
	for part := range strings.FieldsSeq(runMake(t, "release-parts")) {
		steps := strings.Fields(runMake(t, "release-checks-"+part))
		if len(steps) == 0 {
			t.Errorf("the part %s has no steps; list them in PART_%[1]s", part)
		}
		for _, step := range steps {
			runs[step]++
		}
	}

	for step := range strings.FieldsSeq(runMake(t, "release-checks")) {
		if runs[step] != 1 {
			t.Errorf("the parts run %s %d times, want once", step, runs[step])
		}
	}
}

func TestWorkflowRunsEveryPart(t *testing.T) {
	type step struct{ Run string }
	var workflow struct {
		Jobs map[string]struct {
			Strategy struct{ Matrix struct{ Part []string } }
			Steps    []step
		}
	}
	if err := yaml.Unmarshal([]byte(testutil.ReadFile(t, ".github/workflows/scheduled.yml")), &workflow); err != nil {
		t.Fatal(err)
	}
	job := workflow.Jobs["release"]

	want := strings.Fields(runMake(t, "release-parts"))
	if got := job.Strategy.Matrix.Part; !slices.Equal(got, want) {
		t.Errorf("the release job has the parts %v, want %v", got, want)
	}

	const runPart = ".ci/run release ${{ matrix.part }}"
	if !slices.Contains(job.Steps, step{Run: runPart}) {
		t.Errorf("the release job does not run %q", runPart)
	}
}

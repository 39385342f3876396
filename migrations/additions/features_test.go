package additions

import (
	"errors"
	"slices"
	"testing"
)

func TestEveryAdditionNamesItsFeature(t *testing.T) {
	all := slices.Concat(Carts.Additions, Ledger.Additions)
	for _, a := range all {
		if features[a.Name] == "" {
			t.Errorf("add %q to the map features, which status and cartd migrate show", a.Name)
		}
	}
	if len(features) > len(all) {
		t.Errorf("features has %d entries for %d additions", len(features), len(all))
	}
}

func TestBacklogIgnoresTemporaryFailures(t *testing.T) {
	var b Backlog
	waiting := []string{Labels.Feature()}
	for i, step := range []struct {
		err  error
		want []string
	}{
		{ErrLargeTable, nil},
		{ErrRestoring, nil},
		{errors.New("canceled"), waiting},
		{ErrLargeTable, waiting},
		{nil, nil},
		{ErrNotPermitted, waiting},
	} {
		b.Record(Result{outcomes: []outcome{{Labels, step.err}}})
		if got := b.Features(); !slices.Equal(got, step.want) {
			t.Errorf("step %d, after %v: got %q, want %q", i, step.err, got, step.want)
		}
	}
}

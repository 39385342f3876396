package store

import "testing"

type bare struct{ Store }

type withIncarnation struct {
	Store
	incarnation int64
}

func (s withIncarnation) Incarnation() int64 { return s.incarnation }

type wrapper struct{ Store }

func (w wrapper) Unwrap() Store { return w.Store }

type overriding struct{ wrapper }

func (overriding) Incarnation() int64 { return 2 }

func TestAsFollowsWrappers(t *testing.T) {
	inner := withIncarnation{incarnation: 1}
	for name, test := range map[string]struct {
		store Store
		want  int64 // 0 if the capability is missing
	}{
		"no capability":          {bare{}, 0},
		"own capability":         {inner, 1},
		"two wrappers":           {wrapper{wrapper{inner}}, 1},
		"the outermost one wins": {overriding{wrapper{inner}}, 2},
		"wrapper without Unwrap": {bare{inner}, 0},
		"wrapper around nothing": {wrapper{}, 0},
	} {
		var got int64
		if detector, ok := As[RollbackDetector](test.store); ok {
			got = detector.Incarnation()
		}
		if got != test.want {
			t.Errorf("%s: got incarnation %d, want %d", name, got, test.want)
		}
	}
}

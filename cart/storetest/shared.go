package storetest

import (
	"slices"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// RunShared runs the suite for the methods that only a [store.Shared] has. create must return an empty database that opens
// such stores, has no standby, and is removed when the test ends.
func RunShared(t *testing.T, create func(t *testing.T) Database) {
	for _, test := range []struct {
		name string
		run  func(*testing.T, Database)
	}{
		{"LogsWrites", logsWrites},
		{"LogPages", logPages},
		{"ConcurrentLogging", concurrentLogging},
		{"InvalidPositions", invalidPositions},
		{"TrimmedLog", trimmedLog},
		{"DroppedLog", droppedLog},
		{"Erasures", erasures},
		{"States", states},
		{"Leases", leases},
		{"HealthyServer", healthyServer},
		{"Absent", absent},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, create(t)) })
	}
}

// openShared is like open for a database whose stores are shared.
func openShared(t *testing.T, db Database) store.Shared {
	t.Helper()
	s, ok := open(t, db).(store.Shared)
	if !ok {
		t.Fatal("the store is not a store.Shared")
	}
	return s
}

// healthyServer checks that a database without faults and standbys reports none.
func healthyServer(t *testing.T, db Database) {
	s := openShared(t, db)
	a := newAuthor(rules.NewID(), nil)
	commit(t, s, a.add(t, "apples", 1))
	wantState(t, s, a.id, a.state) // a store may learn its incarnation only from a read
	incarnation := s.Incarnation()
	commit(t, s, a.add(t, "pears", 1))
	wantState(t, s, a.id, a.state)

	if now := s.Incarnation(); now == 0 || now != incarnation {
		t.Errorf("Incarnation = %d, then %d; want one number other than 0", incarnation, now)
	}
	if err := s.RuleOut(t.Context(), rules.NewID()); err != nil || s.Emptied() {
		t.Errorf("RuleOut = %v, and Emptied = %v", err, s.Emptied())
	}
	if now, err := s.Time(t.Context()); err != nil || time.Since(now).Abs() > time.Minute {
		t.Errorf("Time = %v, %v; want the current time", now, err)
	}
	if note, err := s.RegionsNote(t.Context()); note != nil || err != nil {
		t.Errorf("RegionsNote = %q, %v; want none", note, err)
	}
	if status, err := s.Replication(t.Context()); err != nil || status.Standbys || s.Synchronous() {
		t.Errorf("Replication = %+v, %v, and Synchronous = %v; want no standby", status, err, s.Synchronous())
	}
	if _, err := s.LoadFromStandby(t.Context(), a.id); err == nil {
		t.Error("LoadFromStandby succeeded without a standby")
	}
}

// absent checks that no cart counts as absent of which anything is stored, even a tombstone or a delta without its base.
func absent(t *testing.T, db Database) {
	s := openShared(t, db)
	whole, erased, partial := newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil)
	commit(t, s, whole.add(t, "apples", 1), erased.erase(t))
	partial.add(t, "apples", 1)
	commit(t, s, store.Change{ID: partial.id, Delta: partial.add(t, "pears", 1).Delta})

	want := []rules.ID{rules.NewID(), rules.NewID()}
	got, err := s.Absent(t.Context(), []rules.ID{whole.id, want[0], erased.id, partial.id, want[1]})
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("Absent = %v, %v; want %v", got, err, want)
	}
}

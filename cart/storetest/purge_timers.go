package storetest

import (
	"testing"
	"time"

	"cartd/cart/store"
	"cartd/crdt"
)

// purgeTimers checks that the last timers saved survive a purge and a crash, and are not counted as a cart.
func purgeTimers(t *testing.T, db Database) {
	s := open(t, db)
	st, ok := s.(store.PurgeTimerStore)
	if !ok {
		t.Skip("the store does not implement cart.PurgeTimerStore")
	}
	if timers, err := st.PurgeTimers(t.Context()); timers != nil || err != nil {
		t.Fatalf("PurgeTimers of a new store = %q, %v; want nil, nil", timers, err)
	}
	for _, timers := range []string{"first", "second"} {
		if err := st.PutPurgeTimers(t.Context(), []byte(timers)); err != nil {
			t.Fatal(err)
		}
	}
	if n, err := s.Purge(t.Context(), crdt.TimestampAt(time.Now().AddDate(100, 0, 0))); n != 0 || err != nil {
		t.Fatalf("Purge = %d, %v", n, err)
	}
	db.Crash(t)
	if timers, err := open(t, db).(store.PurgeTimerStore).PurgeTimers(t.Context()); string(timers) != "second" || err != nil {
		t.Errorf("PurgeTimers after a crash = %q, %v; want the last saved value", timers, err)
	}
}

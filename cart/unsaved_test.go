package cart

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// TakeUp accepts changes that look long expired. The clock is unverified at startup, and the spill file is deleted once
// they are saved.
func TestTakeUpWithAWrongClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: newFakeStore()}), addN("A", 1))
		payload := crdt.AppendDelta(nil, &crdt.Delta{State: *c.read()})
		var clock offsetClock
		clock.set(rules.TimeToLive + rules.TimeToPurge + 24*time.Hour)
		o := sharedOptions(db, newFakeReplicator())
		o.Now = clock.Now
		s := start(t, o)
		if err := s.TakeUp(c.id, payload); err != nil {
			t.Fatal(err)
		}
		clock.set(0)
		for i := 0; !s.Saved(c.id) && i < 100; i++ {
			time.Sleep(time.Second)
		}
		if !s.Saved(c.id) || db.state(c.id) == nil {
			t.Errorf("got saved %v, stored %v; want both", s.Saved(c.id), db.state(c.id) != nil)
		}
	})
}

package rules

import (
	"fmt"
	"slices"
	"testing"

	"cartd/crdt"
	"cartd/internal/testutil"
)

// visit logs in at a new replica, and then compacts the cart if that is due.
func (c *regular) visit() {
	c.t.Helper()
	c.replica = newReplicaID()
	c.logIn(c.guest())
	c.amend(c.editor().Compact(c.state))
}

// visitUntilCompacted visits daily until the cart's cutoff moves, and returns the state from just before.
func (c *regular) visitUntilCompacted() (before *State) {
	c.t.Helper()
	for range 2 * (cutoffAge + cutoffWait) {
		before = c.state
		c.now.advance(day)
		c.visit()
		if c.state.VV.Cutoff() != before.VV.Cutoff() {
			return before
		}
	}
	c.t.Fatal("the cart was not compacted")
	return nil
}

// A customer logs in twice a day, each time at a new replica, and orders 100 new products twice a week.
func TestYearsOfShopping(t *testing.T) {
	testutil.SkipUnlessLong(t)
	type cost struct {
		stored     int // the largest encoding, which is also what PostgreSQL writes for an add
		sent, adds int // bytes of all deltas, which SQLite journals, and the number of adds that they are spread over
	}
	days := testutil.Size(300, 3650)
	c := newRegular(t)
	var third, last, other cost
	for today := range days {
		period := &other
		if today >= 60 && today < 90 {
			period = &third
		} else if today >= max(200, days-365) {
			period = &last
		}
		c.sent = 0
		for range 2 {
			c.now.advance(day / 2)
			c.visit()
		}
		if today%7 == 0 || today%7 == 3 {
			c.order(today * MaxOperations)
			period.adds += MaxOperations
			period.stored = max(period.stored, len(crdt.AppendState(nil, c.state)))
		}
		period.sent += c.sent
	}
	t.Logf("third month: %d bytes stored, %d sent per add; last year: %d, %d", third.stored, third.sent/third.adds, last.stored, last.sent/last.adds)
	if last.stored > 2*third.stored || last.sent/last.adds > 2*third.sent/third.adds {
		t.Errorf("the cost more than doubled")
	}
}

// Without lines that weigh on the third month, the history alone must stay within the same bound.
func TestYearsOfLoggingIn(t *testing.T) {
	c := newRegular(t)
	var third int
	for today := range testutil.Size(400, 3650) {
		c.now.advance(day)
		c.visit()
		c.do(Update{Metadata: MetadataPatch{DropAll: true, Edits: []MetadataEdit{{fmt.Sprint("visit", today), new("x")}}}})
		if size := len(crdt.AppendState(nil, c.state)); today < 90 {
			third = size
		} else if size > 2*third {
			t.Fatalf("the cart has %d bytes on day %d, and had %d in the third month", size, today, third)
		}
	}
}

func TestCompactionWaits(t *testing.T) {
	c := newRegular(t)
	c.visitUntilCompacted()
	c.now.advance(cutoffWait * day)
	if c.editor().Compact(c.state) != nil {
		t.Error("a cutoff was enacted early")
	}
	c.now.advance(day)
	for name, change := range map[string]func(*regular){
		"a region is behind":  func(c *regular) { c.caughtUp = false },
		"the cart is dormant": func(c *regular) { c.now = &clock{now: c.now.now.Add(CustomerTimeToLive)} },
		"the cart is merged":  func(c *regular) { c.amend(c.editor().MarkMerged(c.state, NewID())) },
	} {
		other := c.elsewhere()
		change(other)
		if other.editor().Compact(other.state) != nil {
			t.Errorf("the cart was compacted although %s", name)
		}
	}
	before := c.state
	c.amend(c.editor().Compact(c.state))
	if c.state.VV.Cutoff() <= before.VV.Cutoff() || c.state.Lifetime.Expires != before.Lifetime.Expires || !c.state.Lifetime.Updated.Time().Equal(before.Lifetime.Updated.Time()) {
		t.Errorf("compaction changed the cutoff from %d to %d, and the lifetime from %v to %v; want only a later cutoff",
			before.VV.Cutoff(), c.state.VV.Cutoff(), before.Lifetime, c.state.Lifetime)
	}
}

func TestCheckoutAcrossACompaction(t *testing.T) {
	c := newRegular(t)
	c.logIn(c.guest(addPart("A")))
	before := c.visitUntilCompacted()
	seen, err := ParseContext(ID{1}, string(viewOf(before).AppendContext(nil, DefaultContextSize)))
	if err != nil || !seen.SeenBy(c.state) {
		t.Fatalf("the cart has not caught up with its own context: %v", err)
	}
	offer, claim, err := readOffer(c.state, seen, false)
	if err != nil || len(offer.Lines) != 1 {
		t.Fatalf("got the offer %+v, %v; want the old line", offer, err)
	}
	c.amend(c.editor().ClearSale(c.state, claim))
	c.want("", 1)

	// A sale must wait for an add that is in flight, although its claim has no dates.
	other := c.elsewhere()
	other.do(addPart("B"))
	if sold := claimOf(other.state).Context(); sold.SeenBy(c.state) {
		t.Error("a compacted cart takes a new replica for a dropped one")
	}
}

// Earlier releases leave replicas undated. Those of a recent rollback must not be dropped as old.
func TestUndatedReplicasAreDroppedOnlyOnceOld(t *testing.T) {
	c := newRegular(t)
	for !c.state.VV.Exceeds(2 * (cutoffAge + cutoffWait)) {
		c.now.advance(day)
		c.replica = newReplicaID()
		c.logIn(c.guest())
		if _, proposed := proposalOf(c.state); !proposed {
			c.amend(c.editor().Compact(c.state))
		}
	}
	guest := c.guest(addPart("G"))
	c.logIn(guest)
	c.do(Remove{Line: LineRef{SKU: "G"}})
	c.state = applyDelta(new(State), &crdt.Delta{State: withoutDates(c.state)})
	undated := c.state
	c.now.advance(2 * day)
	c.replica = newReplicaID()
	c.amend(c.editor().Compact(c.state))
	if c.state.VV.Cutoff() == 0 || !Holds(c.state, guest) {
		t.Fatalf("got the cutoff %d, want one that keeps the last guest", c.state.VV.Cutoff())
	}
	for range 3 {
		c.visitUntilCompacted()
	}
	c.state = crdt.Join(c.state, undated)
	if c.state.VV.Has(guest.VV[0]) {
		t.Error("an undated replica was never dropped")
	}
	c.want("", 0)
}

func withoutDates(s *State) State {
	z := *s
	z.VV = s.VV.Onto(nil, 0)
	return z
}

func TestCartAtTheReplicaLimitRecovers(t *testing.T) {
	c := newRegular(t)
	c.do(Touch{})
	var guests crdt.VV
	for range maxReplicas - 2 {
		guests = append(guests, crdt.Dot{Replica: newReplicaID(), Seq: 1})
	}
	slices.SortFunc(guests, crdt.Dot.Compare)
	c.state = crdt.Join(c.state, &State{VV: guests.Onto(c.state.VV, crdt.DayOf(c.now.now))})
	c.now.advance((cutoffAge + 1) * day)
	c.do(Touch{})
	if _, err := crdt.DecodeState(crdt.AppendState(nil, c.state)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.editor().Merge(c.state, NewID(), c.guest()); err == nil {
		t.Fatal("the cart is not full")
	}
	c.amend(c.editor().Compact(c.state))
	c.now.advance((cutoffWait + 1) * day)
	c.amend(c.editor().Compact(c.state))
	c.logIn(c.guest(addPart("A")))
	c.want("A=1@400", 0)
}

package rules

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/crdt"
)

const day = 24 * time.Hour

// regular is a customer with a cart at one node.
type regular struct {
	t        *testing.T
	now      *clock
	replica  crdt.ReplicaID
	state    *State
	caughtUp bool
	sent     int // bytes of all deltas so far
}

func newRegular(t *testing.T) *regular {
	now := newClock()
	return &regular{t: t, now: now, replica: newReplicaID(), state: Blank("ann", "EUR", now.now), caughtUp: true}
}

func (c *regular) editor() Editor {
	by := Editor{
		Replica: c.replica, Limits: DefaultLimits, Clock: c.now.Now, Now: Moment{Time: c.now.now}, ContextSize: DefaultContextSize,
		CaughtUp: func() bool { return c.caughtUp },
	}
	if by.NeedsNewReplica(c.state) {
		c.replica = newReplicaID()
		by.Replica = c.replica
	}
	return by
}

// elsewhere returns another replica of the cart.
func (c *regular) elsewhere() *regular {
	other := *c
	other.replica = newReplicaID()
	return &other
}

func (c *regular) take(o Outcome, err error) *crdt.Delta {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
	c.state = o.State
	if o.Delta != nil {
		c.sent += len(crdt.AppendDelta(nil, o.Delta))
	}
	return o.Delta
}

// amend applies d, which may be nil.
func (c *regular) amend(d *crdt.Delta) {
	if d != nil {
		c.take(Outcome{State: applyDelta(c.state, d), Delta: d}, nil)
	}
}

func (c *regular) do(commands ...Command) *crdt.Delta {
	c.t.Helper()
	return c.take(c.editor().Apply(c.t.Context(), c.state, Request{Steps: stepsOf(commands)}))
}

// guest returns a new guest cart.
func (c *regular) guest(commands ...Command) *State {
	a := author{c.t, newReplicaID(), c.now.now}
	return a.apply(a.create(Token{}), commands...)
}

func (c *regular) logIn(guest *State) {
	c.t.Helper()
	c.take(c.editor().Merge(c.state, NewID(), guest))
}

// order adds 100 products, starting with the given number, and buys them.
func (c *regular) order(first int) {
	c.t.Helper()
	var adds []Command
	for i := range MaxOperations {
		adds = append(adds, addPart(fmt.Sprint("P", first+i)))
	}
	c.do(adds...)
	c.amend(c.editor().ClearSale(c.state, claimOf(c.state)))
}

func addPart(sku string) Add {
	return Add{Line: LineRef{SKU: sku}, Quantity: 1, Details: priced(400, "EUR", "Part "+sku)}
}

func (c *regular) want(shown string, removed int) {
	c.t.Helper()
	var lines []string
	for _, l := range viewOf(c.state).Lines {
		lines = append(lines, fmt.Sprintf("%s=%d@%d", l.SKU, l.Quantity, l.UnitPrice))
	}
	slices.Sort(lines)
	if got := strings.Join(lines, " "); got != shown || len(RemovedLines(c.state)) != removed {
		c.t.Fatalf("got %q and %d removed lines, want %q and %d", got, len(RemovedLines(c.state)), shown, removed)
	}
}

func TestRemovedLinesAreDropped(t *testing.T) {
	c := newRegular(t)
	c.order(0)
	c.do(addPart("A"), addPart("B"))
	backup, device := c.state, ContextOf(c.state.VV)
	c.do(Remove{Line: LineRef{SKU: "B"}})
	guest := c.guest(addPart("G"))

	c.now.advance(keepRemoved)
	c.do(Touch{})
	c.want("A=1@400", 101)
	c.now.advance(pruneEvery + time.Hour)
	c.caughtUp = false
	c.do(Touch{})
	c.want("A=1@400", 101)
	c.caughtUp = true
	c.do(Touch{}) // without a pause
	c.want("A=1@400", 101)
	c.now.advance(time.Hour)
	c.do(Touch{})
	c.want("A=1@400", 0)

	restored := c.elsewhere()
	restored.state, restored.caughtUp = backup, false
	restored.do(addPart("C"), addPart("P1"))
	c.state = crdt.Join(c.state, restored.state)
	c.want("A=1@400 C=1@400 P1=1@400", 0)

	c.take(c.editor().Apply(t.Context(), c.state, Request{Context: device, Steps: stepsOf([]Command{Clear{}})}))
	c.want("C=1@400 P1=1@400", 1)

	c.logIn(guest)
	c.want("C=1@400 G=1@400 P1=1@400", 1)
}

func TestGuestLineOlderThanTheHorizonKeepsItsDetails(t *testing.T) {
	c := newRegular(t)
	guest := c.guest(addPart("G"))
	c.now.advance(day)
	c.order(0)
	c.now.advance(keepRemoved + 2*pruneEvery)
	c.logIn(c.guest())
	c.want("", 0)
	c.logIn(guest)
	c.want("G=1@400", 0)
}

// An add that races a removal relies on the line's old price, which another node may drop before the add arrives.
func TestAddConcurrentWithDropKeepsItsUnitsAndIsRepriced(t *testing.T) {
	c := newRegular(t)
	c.do(addPart("A"))
	other := c.elsewhere()
	c.do(Remove{Line: LineRef{SKU: "A"}})
	add := other.do(Add{Line: LineRef{SKU: "A"}, Quantity: 2})
	c.now.advance(keepRemoved + 2*pruneEvery)
	c.do(Touch{})
	c.state = applyDelta(c.state, add)
	c.want("A=2@0", 0)

	catalogs := Catalogs{File: catalogOf(t, map[string][]Details{"A": {priced(500, "EUR", "Part A")}})}
	check := catalogs.Check(c.state, false)
	c.state = applyDelta(c.state, c.editor().Reprice(c.state, catalogs, &check))
	c.want("A=2@500", 0)
}

func TestFullCartRecovers(t *testing.T) {
	for name, fill := range map[string]func(i int) *crdt.Line{
		"lines": func(i int) *crdt.Line { return &crdt.Line{Key: fmt.Sprintf("P%05d", i)} },
		"text":  func(i int) *crdt.Line { return &crdt.Line{Key: fmt.Sprintf("P%05d%02042d", i, 0)} },
	} {
		t.Run(name, func(t *testing.T) {
			c := newRegular(t)
			c.do(Touch{})
			d := crdt.Event{Replica: c.replica, At: c.state.Lifetime.Updated + 1}.Touch(c.state)
			for text := 0; len(d.Lines) < DefaultLimits.maxLifetimeLines(c.state) && text < DefaultLimits.maxText(c.state); {
				l := fill(len(d.Lines))
				l.First = c.state.Lifetime.Updated
				d.Lines, text = append(d.Lines, l), text+len(l.Key)
			}
			c.state, c.caughtUp = applyDelta(c.state, d), false
			if _, err := c.editor().Apply(t.Context(), c.state, Request{Steps: stepsOf([]Command{addPart("A")})}); err == nil {
				t.Fatal("the cart is not full")
			}
			c.caughtUp = true
			c.do(addPart("A"))
			c.want("A=1@400", 0)
		})
	}
}

func TestWarningOfTooMuchMetadata(t *testing.T) {
	patch := func(prefix string) (p MetadataPatch) {
		for i := range MaxMetadata - 5 {
			p.Edits = append(p.Edits, MetadataEdit{fmt.Sprint(prefix, i), new("x")})
		}
		return p
	}
	for want, write := range map[string]func(MetadataPatch) Command{
		"the cart has more than 20 metadata entries": func(p MetadataPatch) Command { return Update{Metadata: p} },
		"a line has more than 20 metadata entries": func(p MetadataPatch) Command {
			return Add{Line: LineRef{SKU: "A"}, Quantity: 1, Details: Details{Metadata: p}}
		},
	} {
		c := newRegular(t)
		var tally Tally
		check := func(want ...string) {
			t.Helper()
			var partial View
			tally.ReadChange(&partial, ID{}, c.state, c.state, DefaultLimits)
			if got := viewOf(c.state).Warnings; !slices.Equal(got, want) || !slices.Equal(partial.Warnings, want) {
				t.Errorf("got the warnings %q, and %q in a partial view; want %q", got, partial.Warnings, want)
			}
		}
		c.do(write(patch("a")))
		check()
		c.logIn(c.guest(write(patch("b"))))
		check(want)
		c.do(write(MetadataPatch{DropAll: true}))
		check()
	}
}

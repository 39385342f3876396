package rules

import (
	"bytes"
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"cartd/crdt"
	"cartd/internal/testutil"
	"cartd/internal/testutil/property"
)

// The model edits a guest cart and a customer cart, each in two regions, with the production rules. An oracle that
// knows only which actions each replica has seen predicts the quantity of their single line.

const (
	ofGuest = iota
	ofCustomer
)

var loginCarts = [2]ID{{'g'}, {'c'}}

// actionSet is a bit set of indexes into the oracle.
type actionSet uint64

func (d actionSet) has(i int) bool { return d>>i&1 != 0 }

// action is the oracle's record of a write or a merge.
type action struct {
	cart    int
	command Command // nil for a merge
	key     string
	units   int64 // quantity of the action's entry; 0 if it has none
	assigns bool
	merged  bool // its cart had merged the guest cart, so it knew where else its key could be
	stamp   crdt.Stamp
	cancels actionSet
	delta   *crdt.Delta
	carries actionSet // the actions that a replica has seen once it joins delta
}

type oracle []action

// counting returns the actions whose entries count on a replica that has seen the given actions.
func (o oracle) counting(seen actionSet) (counting actionSet) {
	var dead actionSet
	for i, d := range o {
		if seen.has(i) {
			dead |= d.cancels
		}
		if d.units == 0 {
			dead |= 1 << i
		}
	}
	counting = seen &^ dead
	for i, d := range o {
		for k, twin := range o {
			if d.key != "" && twin.key == d.key && seen.has(k) &&
				(twin.cart > d.cart && twin.merged || twin.cart == d.cart && (dead.has(k) || twin.stamp.Dot.Compare(d.stamp.Dot) < 0)) {
				counting &^= 1 << i
			}
		}
	}
	return counting
}

func (o oracle) sum(seen actionSet) (sum int64) {
	var last [2]action
	counting := o.counting(seen)
	for i, d := range o {
		switch {
		case !counting.has(i):
		case !d.assigns:
			sum += d.units
		case d.stamp.Compare(last[d.cart].stamp) > 0:
			last[d.cart] = d
		}
	}
	return sum + last[ofGuest].units + last[ofCustomer].units
}

// effect returns the action that command c produces on a replica that has seen the given actions.
func (o oracle) effect(seen actionSet, c Command, keyed bool) (d action) {
	sum := o.sum(seen)
	switch c := c.(type) {
	case Add:
		d.units = c.Quantity
		if sum >= 0 {
			return d
		}
	case Set:
		d.units, d.assigns = c.Quantity, true
	case Decrement:
		if keyed || c.Quantity < sum {
			return action{units: -min(c.Quantity, max(sum, 0))}
		}
	}
	d.cancels = seen
	return d
}

// debts returns the actions that a merge cancels, so that a line below zero does not subtract from the other cart's
// units.
func (o oracle) debts(guest, customer actionSet) actionSet {
	if o.sum(guest) < 0 {
		return guest
	}
	var dead actionSet
	for i, d := range o {
		if guest.has(i) {
			dead |= d.cancels
		}
	}
	for i, d := range o {
		if (guest &^ customer &^ dead).has(i) && d.units > 0 && o.sum(guest) > 0 && o.sum(customer) < 0 {
			return customer
		}
	}
	return 0
}

type mergeRule func(by Editor, customer *State, guestID ID, guest *State) (Outcome, error)

// login is an immutable state of the model. Each step returns a new one.
type login struct {
	rule   mergeRule
	states [2][2]*State // indexed by cart, then region
	seen   [2][2]actionSet
	oracle oracle
	trace  string
}

func newLogin(t *testing.T, rule mergeRule) login {
	now := newClock().now
	guest, blank := author{t, 1, now}.create(Token{}), Blank("ann", "EUR", now)
	return login{rule: rule, states: [2][2]*State{{guest, guest}, {blank, blank}}}
}

func (l login) editor(cart, region int) Editor {
	return author{replica: crdt.ReplicaID(10 + 10*cart + region), now: newClock().now.Add(time.Duration(1+len(l.oracle)) * time.Second)}.editor()
}

func (l login) did(region int, d action, made Outcome, err error) login {
	if err != nil {
		panic(err)
	}
	if made.Delta == nil {
		return l
	}
	d.delta, err = crdt.DecodeDelta(crdt.AppendDelta(nil, made.Delta))
	if err != nil {
		panic(err)
	}
	d.carries |= 1 << len(l.oracle)
	l.states[d.cart][region] = made.State
	l.seen[d.cart][region] |= d.carries
	l.oracle = append(slices.Clip(l.oracle), d)
	return l
}

func (l login) write(cart, region int, c Command, key string) login {
	by, s := l.editor(cart, region), l.states[cart][region]
	made, err := by.Apply(context.Background(), s, Request{Cart: loginCarts[cart], Key: key, Steps: []Step{{Command: c}}})
	d := l.oracle.effect(l.seen[cart][region], c, key != "")
	d.cart, d.command, d.key, d.stamp = cart, c, key, crdt.Stamp{At: crdt.TimestampAt(by.Clock()), Dot: s.VV.Next(by.Replica)}
	d.merged = len(Guests(s, time.Time{})) > 0
	l.trace += fmt.Sprintf("\ncart %d in region %d: %T of %d under %q", cart, region, c, d.units, key)
	return l.did(region, d, made, err)
}

func (l login) merge(region int) login {
	made, err := l.rule(l.editor(ofCustomer, region), l.states[ofCustomer][region], loginCarts[ofGuest], l.states[ofGuest][region])
	l.trace += fmt.Sprint("\nmerge in region ", region)
	guest := l.seen[ofGuest][region]
	l = l.did(region, action{cart: ofCustomer, carries: guest, cancels: l.oracle.debts(guest, l.seen[ofCustomer][region])}, made, err)
	l.seen[ofCustomer][region] |= guest
	return l
}

func (l login) deliver(cart, to int, d *crdt.Delta, carries actionSet) login {
	s := l.states[cart][to]
	if StandsIn(s) {
		s = new(State)
	}
	if s, err := s.Apply(d); err == nil && len(s.VV) > 0 {
		l.states[cart][to] = s
		l.seen[cart][to] |= carries
		l.trace += fmt.Sprintf("\ncart %d in region %d receives %b", cart, to, carries)
	}
	return l
}

func (l login) sync(cart, to int) login {
	return l.deliver(cart, to, &crdt.Delta{State: *l.states[cart][1-to]}, l.seen[cart][1-to])
}

// step performs a random action. draw(n) must return a number in [0, n).
func (l login) step(draw func(int) int) login {
	cart, region := draw(2), draw(2)
	switch kind := draw(9); {
	case kind < 4 || len(l.oracle) == 0:
		n := int64(1 + draw(3))
		priced := Add{Line: bySKU("A"), Quantity: n, Details: Details{UnitPrice: &Money{int64(len(l.oracle)), "EUR"}}}
		commands := []Command{priced, setN("A", n), decrement("A", n), decrement("A", 1), remove("A")}
		return l.write(cart, region, commands[draw(len(commands))], []string{"", fmt.Sprint(len(l.oracle))}[draw(2)])
	case kind == 4:
		return l.merge(region)
	case kind == 5:
		return l.sync(cart, region)
	case kind == 6:
		d := l.oracle[draw(len(l.oracle))]
		return l.deliver(d.cart, region, d.delta, d.carries)
	}
	// A retry goes to the same cart or, after the login, to the customer cart.
	if d := l.oracle[draw(len(l.oracle))]; d.key != "" && (d.cart == cart || len(Guests(l.states[cart][region], time.Time{})) > 0) {
		return l.write(cart, region, d.command, d.key)
	}
	return l
}

// mismatch describes a disagreement with the oracle or between replicas, either now or after everything has been
// delivered and merged. It returns "" if there is none.
func (l login) mismatch() string {
	for _, l := range []login{l, l.sync(ofGuest, 0).sync(ofGuest, 1).merge(0).merge(1).sync(ofCustomer, 0).sync(ofCustomer, 1)} {
		for cart, both := range l.states {
			for region, s := range both {
				if got, want := quantityOf(s, "A"), max(0, l.oracle.sum(l.seen[cart][region])); got != want {
					return fmt.Sprintf("cart %d has %d in region %d, want %d:%s", cart, got, region, want, l.trace)
				}
			}
			if l.seen[cart][0] == l.seen[cart][1] && !bytes.Equal(appendMade(nil, both[0]), appendMade(nil, both[1])) {
				return "the replicas differ:" + l.trace
			}
		}
	}
	return ""
}

func appendMade(b []byte, s *State) []byte {
	if StandsIn(s) {
		return append(b, 0)
	}
	return crdt.AppendState(b, s)
}

func (l login) live(steps int, draw func(int) int) (mismatch string) {
	for ; steps > 0 && mismatch == ""; steps-- {
		l = l.step(draw)
		mismatch = l.mismatch()
	}
	return mismatch
}

func TestMergeHistories(t *testing.T) {
	start := newLogin(t, Editor.Merge)
	property.Check(t, func(t *rapid.T) {
		if mismatch := start.live(rapid.IntRange(1, 50).Draw(t, "steps"), func(n int) int { return rapid.IntRange(0, n-1).Draw(t, "") }); mismatch != "" {
			t.Fatal(mismatch)
		}
	})
}

// The source may also be another customer's cart, whose vector has dates of its own.
func TestCustomerMergeHistories(t *testing.T) {
	start, bob := newLogin(t, Editor.Merge), newRegular(t)
	bob.state = Blank("bob", "EUR", bob.now.now)
	bob.do(Touch{})
	start.states[ofGuest] = [2]*State{bob.state, bob.state}
	for _, seed := range testutil.Seeds(t, testutil.Size(50, 2000)) {
		if mismatch := start.live(40, rand.New(rand.NewPCG(seed, 0)).IntN); mismatch != "" {
			t.Fatalf("seed %d: %s", seed, mismatch)
		}
	}
}

// copying returns a deliberately wrong merge rule that copies the guest's line into the customer cart with keyed steps.
func copying(steps func(guest *State, l *crdt.Line) []Step) mergeRule {
	return func(by Editor, customer *State, _ ID, guest *State) (Outcome, error) {
		if quantityOf(guest, "A") == 0 {
			return Outcome{}, nil
		}
		made, _ := by.Apply(context.Background(), customer, Request{Steps: steps(guest, guest.Line("A"))}) // ignore the error for a key that is reused with another quantity
		return made, nil
	}
}

func TestMergeHistoriesFindWrongRules(t *testing.T) {
	testutil.SkipUnlessLong(t)
	for name, rule := range map[string]mergeRule{
		"correct rule": Editor.Merge,
		"copy the quantity": copying(func(guest *State, l *crdt.Line) []Step {
			return []Step{{Command: addN("A", guest.Quantity(l)), Key: "A"}}
		}),
		"copy each entry": copying(func(_ *State, l *crdt.Line) (steps []Step) {
			for _, e := range l.Counter {
				steps = append(steps, Step{Command: addN("A", e.N), Key: fmt.Sprint(e.Dot)})
			}
			return steps
		}),
		"no origins": func(by Editor, customer *State, id ID, guest *State) (Outcome, error) {
			made, err := by.Merge(customer, id, guest)
			if made.Delta != nil {
				for _, s := range []*State{made.State, &made.Delta.State} {
					s.Registers = slices.DeleteFunc(slices.Clone(s.Registers), func(r crdt.Register) bool { return strings.HasPrefix(r.Name, crdt.OriginPrefix) })
				}
			}
			return made, err
		},
	} {
		mismatch := ""
		for seed := uint64(0); seed < 300 && mismatch == ""; seed++ {
			mismatch = newLogin(t, rule).live(30, rand.New(rand.NewPCG(seed, 0)).IntN)
		}
		if (mismatch == "") != (name == "correct rule") {
			t.Errorf("%s: got mismatch %q, want one only for a wrong rule", name, mismatch)
		}
	}
}

var mergeWrites = flag.Int("merge-writes", 2, "how many writes TestMergeInEveryOrder tries")

// The test explores every interleaving of a few writes to either cart, two merges and any deliveries, in both regions.
func TestMergeInEveryOrder(t *testing.T) {
	testutil.SkipUnlessLong(t)
	visited := map[[sha256.Size]byte]bool{}
	var visit func(l login, writes, merges int)
	visit = func(l login, writes, merges int) {
		b := fmt.Append(nil, writes, merges, l.seen)
		for _, d := range l.oracle {
			b = fmt.Append(b, d.cart, d.units, d.cancels, ";")
		}
		for _, both := range l.states {
			b = appendMade(appendMade(b, both[0]), both[1])
		}
		if visited[sha256.Sum256(b)] {
			return
		}
		visited[sha256.Sum256(b)] = true
		if mismatch := l.mismatch(); mismatch != "" {
			t.Fatal(mismatch)
		}
		for place := range 4 {
			cart, region := place/2, place%2
			visit(l.sync(cart, region), writes, merges)
			if merges > 0 && cart == ofCustomer {
				visit(l.merge(region), writes, merges-1)
			}
			for _, c := range []Command{addN("A", 1), setN("A", int64(10*writes)), remove("A")} {
				if writes > 0 {
					visit(l.write(cart, region, c, ""), writes-1, merges)
				}
			}
		}
	}
	visit(newLogin(t, Editor.Merge), *mergeWrites, 2)
	t.Logf("%d states", len(visited))
}

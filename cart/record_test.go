package cart

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"cartd/crdt"
)

// remembering returns s with n more records of operations that nothing is left of, a millisecond apart from a time on.
func remembering(t *testing.T, s *State, replica crdt.ReplicaID, n int, from time.Time, kind recordKind) *State {
	t.Helper()
	d := &crdt.Delta{State: State{VV: crdt.VV{{Replica: replica, Seq: uint64(n)}}, Lifetime: s.Lifetime}}
	for i := range n {
		o := crdt.Operation{Dot: crdt.Dot{Replica: replica, Seq: uint64(i + 1)}, At: crdt.TimestampAt(from.Add(time.Duration(i) * time.Millisecond)), Spent: true}
		binary.BigEndian.PutUint64(o.ID[:], uint64(replica))
		binary.BigEndian.PutUint64(o.ID[8:], uint64(i))
		o.At -= crdt.Timestamp(kind)
		d.Operations = append(d.Operations, o)
	}
	s, err := s.Apply(d)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// keep starts a service on a cart that remembers operations.
func keep(t *testing.T, now *clock, change func(*State) *State) *client {
	t.Helper()
	store := newFakeStore()
	c := create(t, start(t, Options{Store: store, Now: now.Now, Elapsed: now.elapsed}), addN("A", 1))
	changed := newFakeStore()
	changed.put(c.id, change(store.state(c.id)))
	return c.at(start(t, Options{Store: changed, Now: now.Now, Elapsed: now.elapsed}))
}

// Keys that nodes draw and those of clients have room of their own. Of the former the oldest make room after an hour, and all
// are forgotten after 48.
func TestDrawnKeysHaveRoomOfTheirOwn(t *testing.T) {
	now := newClock()
	c := keep(t, now, func(s *State) *State {
		return remembering(t, remembering(t, s, 1, maxRecords, now.Now(), ofDrawnKey), 2, maxRecords-1, now.Now(), ofKey)
	})
	set := func(key string) error {
		_, err := c.try(Request{Key: key, Steps: stepsOf([]Command{setN("A", 1)})})
		return err
	}
	wantReason(t, set(DrawKey()), TooManyOperations)
	if err := set("mine"); err != nil {
		t.Error(err)
	}
	wantReason(t, set("another"), TooManyOperations)

	now.advance(drawnWindow - time.Minute)
	wantReason(t, set(DrawKey()), TooManyOperations)
	now.advance(2 * time.Minute)
	if err := set(DrawKey()); err != nil {
		t.Error(err)
	}
	oldest, n := crdt.Timestamp(math.MaxUint64), 0
	for _, o := range c.read().Operations {
		if drawn(o) {
			oldest, n = min(oldest, o.At), n+1
		}
	}
	const gone = maxRecords / 10
	if want := newClock().now.Add((gone - 1) * time.Millisecond); n != maxRecords-gone+1 || !oldest.Time().Equal(want) {
		t.Errorf("%d are left, since %v, not %v", n, oldest.Time(), want)
	}
	wantReason(t, set("another"), TooManyOperations)

	now.advance(RetryWindow)
	if err := set("another"); err != nil {
		t.Error(err)
	}
	if n := len(c.read().Operations); n > 2 {
		t.Errorf("%d records after %v", n, RetryWindow)
	}
}

// What a step has a key of its own for is the client's, though a node drew one for the request.
func TestKeysOfStepsAreNotDrawn(t *testing.T) {
	c := create(t, start(t, Options{}))
	c.request(Request{Key: DrawKey(), Steps: []Step{{Command: setN("A", 1), Key: "mine"}, {Command: setN("A", 2)}}})
	n := 0
	for _, o := range c.read().Operations {
		if drawn(o) {
			n++
		}
	}
	if n != 2 || len(c.read().Operations) != 3 { // that of the request, and of the second step
		t.Errorf("%+v", c.read().Operations)
	}
}

// However far the events of a cart are ahead, since a clock was, an operation is forgotten when its time is over: not before,
// and not that much later.
func TestRecordsGoByThePresentTime(t *testing.T) {
	for _, leap := range []time.Duration{0, time.Hour, 72 * time.Hour, 365 * 24 * time.Hour} {
		t.Run(leap.String(), func(t *testing.T) {
			now := newClock()
			store := newFakeStore()
			c := create(t, start(t, Options{Store: store, Now: now.Now, Elapsed: now.elapsed}), addN("B", 1))
			before := store.state(c.id)
			c.keyed("k", addN("A", 1))
			c.do(remove("A"))
			// Another node, whose clock has leapt and which knows nothing of that, writes as well.
			other := author{t, 7, now.Now().Add(leap)}
			both := newFakeStore()
			both.put(c.id, crdt.Join(store.state(c.id), other.apply(before, addN("B", 1))))
			c = c.at(start(t, Options{Store: both, Now: now.Now, Elapsed: now.elapsed}))
			c.do(addN("B", 1))
			wantReplayed(t, c.keyed("k", addN("A", 1)), true)
			c.keyed("later", addN("A", 1))
			c.do(remove("A"))
			now.advance(RetryWindow - time.Minute)
			c.do(addN("B", 1))
			wantReplayed(t, c.keyed("later", addN("A", 1)), true)
			c.want("B=4")
			now.advance(min(leap, RetryWindow) + 2*time.Minute)
			c.do(addN("B", 1))
			if left := c.read().Operations; len(left) > 0 {
				t.Errorf("%d records are left", len(left))
			}
		})
	}
}

// A clock that leaps by days, and is set right again, lets no cart forget what it executed before.
func TestALeapForgetsNothing(t *testing.T) {
	now := newClock()
	c := create(t, start(t, Options{Now: now.Now}), addN("B", 1))
	c.keyed("k", addN("A", 1))
	c.do(remove("A"))
	now.advance(72 * time.Hour)
	c.do(addN("B", 1))
	wantReplayed(t, c.keyed("k", addN("A", 1)), true)
	now.advance(-72 * time.Hour)
	c.do(addN("B", 1))
	wantReplayed(t, c.keyed("k", addN("A", 1)), true)
	c.want("B=3")
}

// Records of a time to come, as released nodes make them after a clock has leapt, do not keep a cart from taking keys.
func TestRecordsOfATimeToComeMakeRoom(t *testing.T) {
	now := newClock()
	c := keep(t, now, func(s *State) *State { return remembering(t, s, 1, maxRecords, now.Now().AddDate(1, 0, 0), ofKey) })
	c.keyed("k", setN("A", 1))
	c.do(setN("A", 2))
	wantReplayed(t, c.keyed("k", setN("A", 1)), true)
	if n := len(c.read().Operations); n != maxRecords-maxRecords/10+1 {
		t.Errorf("%d records", n)
	}
}

// A clock that was days behind lets no cart forget what was executed then, also where the cart was written to before.
func TestAClockThatWasBehindForgetsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newFakeStore()
		c := create(t, start(t, Options{Store: store}), addN("B", 1))
		var clock setClock
		clock.set(-60 * 24 * time.Hour)
		c = c.at(start(t, Options{Store: store, Now: clock.Now}))
		c.keyed("k", addN("A", 1))
		c.do(remove("A"))
		clock.set(0)
		c.do(addN("B", 1))
		wantReplayed(t, c.keyed("k", addN("A", 1)), true)
		c.want("B=2")
	})
}

func TestBatchTakesOneKey(t *testing.T) {
	now := newClock()
	batch := slices.Repeat([]Command{setN("A", 1)}, MaxOperations)
	for kind, known := range map[recordKind]int{ofKey: maxRecords - 2, ofStep: maxStepIDs - 2*(MaxOperations-1)} {
		c := keep(t, now, func(s *State) *State { return remembering(t, s, 1, known, now.Now(), kind) })
		c.keyed("first", batch...)
		c.keyed("last", batch...)
		_, err := c.try(Request{Key: "more", Steps: stepsOf(batch[:2])})
		wantReason(t, err, TooManyOperations)
		wantReplayed(t, c.keyed("first", batch...), true)
		if n := len(c.read().Operations); n != known+2*MaxOperations {
			t.Errorf("%d records: each step has one", n)
		}
		now.advance(RetryWindow + time.Hour)
		if n := len(c.keyed("more", batch...).State.Operations); n != MaxOperations+1 {
			t.Errorf("%d records after their time", n)
		}
	}
}

func TestReplayUnderANewKeyChangesNothing(t *testing.T) {
	c := create(t, start(t, Options{}))
	steps := []Step{{Command: addN("A", 1), Key: "a"}}
	before := c.request(Request{Key: "1", Steps: steps}).State
	if r := c.request(Request{Key: "2", Steps: steps}); Version(r.State) != Version(before) {
		t.Error("it made an event")
	}
}

// With many records, of which some have aliases and some are due, a batch does what its steps do one by one.
func TestRecordsSetAsideChangeNothing(t *testing.T) {
	now := newClock().Now()
	run := func(s *State, replica crdt.ReplicaID, steps ...Step) (*State, []StepResult, error) {
		e := &edit{state: s, limits: hugeLimits, now: moment{Time: now}, clock: func() time.Time { return now }}
		result, err := e.run(t.Context(), replica, &Request{Steps: steps})
		return e.state, result.Steps, err
	}
	s, twin := author{t, 1, now}.create(Token{}), Step{addN("A", 2), "twin"}
	here, _, _ := run(s, 2, twin, Step{addN("B", 3), "single"})
	there, _, _ := run(s, 3, twin)
	s = remembering(t, crdt.Join(here, there), 4, 2*MaxOperations, now.Add(-RetryWindow-50*time.Millisecond), ofStep)
	rapid.Check(t, func(t *rapid.T) {
		var steps []Step
		var results []StepResult
		want := s
		for i, c := range rapid.SliceOfN(commands(), 2, 8).Draw(t, "commands") {
			step := Step{c, fmt.Sprint(i)}
			if next, result, err := run(want, 5, step); err == nil {
				want, steps, results = next, append(steps, step), append(results, result...)
			}
		}
		got, gotResults, err := run(s, 5, steps...)
		if err != nil || !slices.Equal(gotResults, results) || !bytes.Equal(crdt.AppendState(nil, got), crdt.AppendState(nil, want)) {
			t.Fatalf("%s, not %s: %v", linesOf(got), linesOf(want), err)
		}
	})
}

package rules

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"cartd/crdt"
	"cartd/internal/testutil/property"
)

// withRecords returns s with n more spent operation records, dated a millisecond apart starting at from.
func withRecords(t *testing.T, s *State, replica crdt.ReplicaID, n int, from time.Time, kind recordKind) *State {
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

// clientWithRecords returns a client for a cart to which change has added operation records.
func clientWithRecords(t *testing.T, now *clock, change func(*State) *State) *client {
	t.Helper()
	c := create(t, shop{Now: now.Now}, addN("A", 1))
	c.state = change(c.state)
	return c
}

// Generated keys and client keys have separate quotas. If their quota is full, the oldest generated keys are dropped
// after an hour. All keys are dropped after 48 hours.
func TestGeneratedKeysHaveSeparateQuota(t *testing.T) {
	now := newClock()
	c := clientWithRecords(t, now, func(s *State) *State {
		return withRecords(t, withRecords(t, s, 1, maxRecords, now.Now(), kindGeneratedKey), 2, maxRecords-1, now.Now(), kindClientKey)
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

	now.advance(generatedKeyWindow - time.Minute)
	wantReason(t, set(DrawKey()), TooManyOperations)
	now.advance(2 * time.Minute)
	if err := set(DrawKey()); err != nil {
		t.Error(err)
	}
	oldest, n := crdt.Timestamp(math.MaxUint64), 0
	for _, o := range c.read().Operations {
		if hasGeneratedKey(o) {
			oldest, n = min(oldest, o.At), n+1
		}
	}
	const gone = maxRecords / 10
	if want := newClock().now.Add((gone - 1) * time.Millisecond); n != maxRecords-gone+1 || !oldest.Time().Equal(want) {
		t.Errorf("got %d records, the oldest from %v; want the oldest from %v", n, oldest.Time(), want)
	}
	wantReason(t, set("another"), TooManyOperations)

	now.advance(RetryWindow)
	if err := set("another"); err != nil {
		t.Error(err)
	}
	if n := len(c.read().Operations); n > 2 {
		t.Errorf("got %d records after %v, want at most 2", n, RetryWindow)
	}
}

// A step's own key counts as a client key, even if the request's key was generated.
func TestStepKeysDoNotCountAsGenerated(t *testing.T) {
	c := create(t, shop{})
	c.request(Request{Key: DrawKey(), Steps: []Step{{Command: setN("A", 1), Key: "mine"}, {Command: setN("A", 2)}}})
	n := 0
	for _, o := range c.read().Operations {
		if hasGeneratedKey(o) {
			n++
		}
	}
	if n != 2 || len(c.read().Operations) != 3 { // the records of the request and of the second step are generated
		t.Errorf("%+v", c.read().Operations)
	}
}

// Even if a clock jump has put a cart's events far into the future, an operation record is kept for the full retry
// window, and is dropped without waiting out the whole jump.
func TestRecordsExpireByCurrentTime(t *testing.T) {
	for _, leap := range []time.Duration{0, time.Hour, 72 * time.Hour, 365 * 24 * time.Hour} {
		t.Run(leap.String(), func(t *testing.T) {
			now := newClock()
			c := create(t, shop{Now: now.Now}, addN("B", 1))
			before := c.state
			c.keyed("k", addN("A", 1))
			c.do(remove("A"))
			// Another node, whose clock has jumped ahead, writes concurrently.
			other := author{t, 7, now.Now().Add(leap)}
			c.state = crdt.Join(c.state, other.apply(before, addN("B", 1)))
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
				t.Errorf("got %d records, want 0", len(left))
			}
		})
	}
}

// A record that is created while the clock is far behind must survive the correction of the clock, even at a node that
// never saw the error.
func TestRecordsOutlastSlowClock(t *testing.T) {
	for _, behind := range []time.Duration{time.Hour, 3 * 24 * time.Hour, 54 * 24 * time.Hour} {
		t.Run(behind.String(), func(t *testing.T) {
			now := newClock()
			c := create(t, shop{Now: now.Now}, addN("B", 1))
			now.advance(-behind)
			c.keyed("k", addN("A", 1))
			c.do(remove("A"))
			now.advance(behind + RetryWindow - time.Minute)
			c.do(addN("B", 1))
			wantReplayed(t, c.keyed("k", addN("A", 1)), true)
			c.want("B=2")
			now.advance(2 * time.Minute)
			c.do(addN("B", 1))
			if left := c.read().Operations; len(left) > 0 {
				t.Errorf("got %d records, want 0", len(left))
			}
		})
	}
}

// Earlier releases stored records that are dated in the future after a clock jump. Such records must not block new keys.
func TestFutureRecordsAreDroppedWhenFull(t *testing.T) {
	now := newClock()
	c := clientWithRecords(t, now, func(s *State) *State {
		return withRecords(t, s, 1, maxRecords, now.Now().AddDate(1, 0, 0), kindClientKey)
	})
	c.keyed("k", setN("A", 1))
	c.do(setN("A", 2))
	wantReplayed(t, c.keyed("k", setN("A", 1)), true)
	if n := len(c.read().Operations); n != maxRecords-maxRecords/10+1 {
		t.Errorf("got %d records, want a tenth dropped and one added", n)
	}
}

func TestBatchTakesOneKey(t *testing.T) {
	now := newClock()
	batch := slices.Repeat([]Command{setN("A", 1)}, MaxOperations)
	for kind, known := range map[recordKind]int{kindClientKey: maxRecords - 2, kindStep: maxStepIDs - 2*(MaxOperations-1)} {
		c := clientWithRecords(t, now, func(s *State) *State { return withRecords(t, s, 1, known, now.Now(), kind) })
		c.keyed("first", batch...)
		c.keyed("last", batch...)
		_, err := c.try(Request{Key: "more", Steps: stepsOf(batch[:2])})
		wantReason(t, err, TooManyOperations)
		wantReplayed(t, c.keyed("first", batch...), true)
		if n := len(c.read().Operations); n != known+2*MaxOperations {
			t.Errorf("got %d records, want one more for each step", n)
		}
		now.advance(RetryWindow + time.Hour)
		if n := len(c.keyed("more", batch...).State.Operations); n != MaxOperations+1 {
			t.Errorf("got %d records after the retry window, want only the new ones", n)
		}
	}
}

func TestReplayUnderANewKeyChangesNothing(t *testing.T) {
	c := create(t, shop{})
	steps := []Step{{Command: addN("A", 1), Key: "a"}}
	before := c.request(Request{Key: "1", Steps: steps}).State
	if r := c.request(Request{Key: "2", Steps: steps}); Version(r.State) != Version(before) {
		t.Error("the replay created an event")
	}
}

// With many records, some aliased and some expired, a batch has the same result as its steps applied one by one.
func TestRecordsSetAsideChangeNothing(t *testing.T) {
	now := newClock().Now()
	run := func(s *State, replica crdt.ReplicaID, steps ...Step) (*State, []StepResult, error) {
		o, err := author{t, replica, now}.editor().Apply(t.Context(), s, Request{Steps: steps})
		return o.State, o.Steps, err
	}
	s, twin := author{t, 1, now}.create(Token{}), Step{addN("A", 2), "twin"}
	here, _, _ := run(s, 2, twin, Step{addN("B", 3), "single"})
	there, _, _ := run(s, 3, twin)
	s = withRecords(t, crdt.Join(here, there), 4, 2*MaxOperations, now.Add(-RetryWindow-50*time.Millisecond), kindStep)
	commands := rapid.SampledFrom([]Command{
		addN("A", 1), setN("A", 4), decrement("A", 1), decrement("A", 9), remove("A"), addN("B", 1), decrement("B", 2), Clear{}, PutCode{"X"}, RemoveCode{"X"},
	})
	property.Check(t, func(t *rapid.T) {
		var steps []Step
		var results []StepResult
		want := s
		for i, c := range rapid.SliceOfN(commands, 2, 8).Draw(t, "commands") {
			step := Step{c, fmt.Sprint(i)}
			if next, result, err := run(want, 5, step); err == nil {
				want, steps, results = next, append(steps, step), append(results, result...)
			}
		}
		got, gotResults, err := run(s, 5, steps...)
		if err != nil || !slices.Equal(gotResults, results) || !bytes.Equal(crdt.AppendState(nil, got), crdt.AppendState(nil, want)) {
			t.Fatalf("got %s, want %s; error: %v", linesOf(got), linesOf(want), err)
		}
	})
}

// The key of a request is recorded even if its steps have their own keys.
func TestRequestKeyBesideStepKeys(t *testing.T) {
	c := create(t, shop{})
	own := func(sku, key string) Step { return Step{Command: addN(sku, 1), Key: key} }
	mixed := Request{Key: "K", Steps: []Step{own("A", "a"), {Command: addN("B", 1)}}}
	c.request(mixed)
	for name, q := range map[string]Request{
		"another body":                 {Key: "K", Steps: stepsOf([]Command{addN("B", 1)})},
		"another body with step keys":  {Key: "K", Steps: []Step{own("Z", "z")}},
		"the same step key and a step": {Key: "K", Steps: []Step{own("A", "a"), {Command: addN("C", 1)}}},
	} {
		_, err := c.try(q)
		if err == nil {
			t.Errorf("%s was executed", name)
			continue
		}
		wantReason(t, err, OperationReused)
	}
	if r := c.request(mixed); !r.Replayed {
		t.Error("the retry is not a replay")
	}
	c.want("A=1 B=1")

	// Conversely, a key first used without step keys cannot be reused with them.
	c.keyed("L", addN("D", 1))
	_, err := c.try(Request{Key: "L", Steps: []Step{own("E", "e")}})
	wantReason(t, err, OperationReused)
	c.want("A=1 B=1 D=1")
}

// When the quota of keys is full, commands without a key still work, and commands with a key work again once records have
// expired.
func TestRecordLimit(t *testing.T) {
	for _, unkeyedFirst := range []bool{false, true} {
		clock := newClock()
		c := clientWithRecords(t, clock, func(s *State) *State { return withRecords(t, s, 1, maxRecords-1, clock.Now(), kindClientKey) })
		c.keyed("last", addN("B", 1))
		_, err := c.try(Request{Key: "one more", Steps: stepsOf([]Command{addN("A", 1)})})
		wantReason(t, err, TooManyOperations)
		c.do(addN("A", 1))
		if r := c.request(Request{Key: "last", Steps: stepsOf([]Command{addN("B", 1)})}); !r.Replayed {
			t.Error("a recorded key was not replayed")
		}
		clock.advance(RetryWindow + time.Hour)
		if unkeyedFirst {
			c.do(addN("A", 1))
		} else {
			c.keyed("first", addN("A", 1))
		}
		c.keyed("one more", addN("A", 1))
		c.want("A=4 B=1")
	}
}

// If two replicas add a code under the same key, a removal that has seen either of them removes the code.
func TestCodeUnderOneKey(t *testing.T) {
	now := time.Now()
	here, there, third := author{t, 1, now}, author{t, 2, now}, author{t, 3, now}
	s := here.create(NewToken())
	keyed := func(a author) *State {
		return a.must(a.editor().Apply(t.Context(), s, Request{Key: "k", Steps: stepsOf([]Command{PutCode{"SPRING"}})}))
	}
	a, b := keyed(here), keyed(there)
	if codes := codesOf(nil, crdt.Join(a, b)); len(codes) != 1 {
		t.Errorf("got codes %v after two puts, want one", codes)
	}
	if codes := codesOf(nil, crdt.Join(third.apply(a, RemoveCode{"SPRING"}), b)); len(codes) != 0 {
		t.Errorf("got codes %v after the removal, want none", codes)
	}
}

func TestRemovalsIgnoreKeyQuota(t *testing.T) {
	now := newClock()
	for _, removal := range []Command{remove("A"), setN("A", 0), Clear{}} {
		c := clientWithRecords(t, now, func(s *State) *State { return withRecords(t, s, 1, maxRecords, now.Now(), kindClientKey) })
		c.keyed("k", removal)
		c.want("")
	}
}

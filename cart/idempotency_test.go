package cart

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

func TestRetryCountsOnce(t *testing.T) {
	c := create(t, start(t, Options{}))
	wantReplayed(t, c.keyed("k", addN("A", 2), rules.PutCode{Code: "X"}), false)
	c.do(addN("A", 1))
	r := c.keyed("k", addN("A", 2), rules.PutCode{Code: "X"})
	wantReplayed(t, r, true)
	if got := linesOf(r.State); got != "A=3" {
		t.Fatalf("the replay shows %q, want the current cart", got)
	}
	if got := r.Steps[0]; got != (rules.StepResult{Line: lineID("A"), Quantity: 3, Replayed: true}) {
		t.Errorf("got the step result %+v, want a replay with quantity 3", got)
	}
	c.want("A=3")

	// The retry is still recognized after its line was removed.
	c.do(remove("A"))
	wantReplayed(t, c.keyed("k", addN("A", 2), rules.PutCode{Code: "X"}), true)
	c.want("")
}

// A new key is never mistaken for a retry, wherever its id sorts among the known ones.
func TestUnknownKeysAreNotReplays(t *testing.T) {
	c := create(t, start(t, Options{}))
	for i := range 100 {
		wantReplayed(t, c.keyed(fmt.Sprint(i), addN("A", 1)), false)
	}
	for i := range 100 {
		wantReplayed(t, c.keyed(fmt.Sprint(i), addN("A", 1)), true)
	}
	c.want("A=100")
}

func TestEveryCommandIsReplayed(t *testing.T) {
	for _, command := range []rules.Command{
		addN("A", 1), setN("A", 3), setN("A", 0), decrement("A", 1), decrement("A", 9), remove("A"),
		rules.Clear{},
		decrement("none", 1), remove("none"), setN("none", 0),
		rules.RemoveCode{Code: "none"},
		rules.Remove{Line: byID("none")},
		rules.PutCode{Code: "Y"},
		rules.RemoveCode{Code: "X"},
		rules.Update{Note: new(new("n"))},
		rules.Update{},
		rules.Update{Metadata: rules.MetadataPatch{DropAll: true}},
		rules.Describe{Line: bySKU("A"), Details: rules.Details{Title: new("t")}},
		rules.Describe{Line: bySKU("A")},
	} {
		t.Run(fmt.Sprintf("%T %+v", command, command), func(t *testing.T) {
			c := create(t, start(t, Options{}), addN("A", 5), rules.PutCode{Code: "X"})
			first := c.keyed("k", command)
			wantReplayed(t, first, false)
			second := c.keyed("k", command)
			wantReplayed(t, second, true)
			if rules.Version(first.State) != rules.Version(second.State) {
				t.Error("the replay created an event")
			}
		})
	}
}

func TestKeyReusedForAnotherBody(t *testing.T) {
	c := create(t, start(t, Options{}))
	c.keyed("k", addN("A", 1), addN("B", 1))
	for name, commands := range map[string][]rules.Command{
		"another quantity": {addN("A", 2), addN("B", 1)},
		"another line":     {addN("C", 1), addN("B", 1)},
		"another command":  {setN("A", 1), addN("B", 1)},
		"fewer":            {addN("A", 1)},
		"more":             {addN("A", 1), addN("B", 1), addN("C", 1)},
		"another order":    {addN("B", 1), addN("A", 1)},
		"a detail":         {rules.Add{Line: bySKU("A"), Quantity: 1, Details: rules.Details{Title: new("")}}, addN("B", 1)},
		"an option":        {rules.Add{Line: bySKU("A", rules.Pair{Name: "x", Value: ""}), Quantity: 1}, addN("B", 1)},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := c.try(Request{Key: "k", Steps: stepsOf(commands)})
			wantReason(t, err, rules.OperationReused)
		})
	}
	// An equivalent body counts as the same.
	wantReplayed(t, c.keyed("k", rules.Add{Line: rules.LineRef{SKU: "A", Options: []rules.Pair{}}, Quantity: 1}, addN("B", 1)), true)
	// Keys are scoped to their cart, and the keys of steps are distinct from those of requests.
	other := create(t, c.s)
	wantReplayed(t, other.keyed("k", addN("A", 9)), false)
	r := c.request(Request{Steps: []rules.Step{{Command: addN("A", 9), Key: "k"}}})
	wantReplayed(t, r, false)
	c.want("A=10 B=1")
}

func TestRetryMayReorderOptions(t *testing.T) {
	c := create(t, start(t, Options{}))
	x, y := rules.Pair{Name: "x", Value: "1"}, rules.Pair{Name: "y", Value: "2"}
	metadata := func(edits ...rules.MetadataEdit) rules.Details {
		return rules.Details{Metadata: rules.MetadataPatch{Edits: edits}}
	}
	m, n := rules.MetadataEdit{Name: "m", Value: new("1")}, rules.MetadataEdit{Name: "n", Value: nil}
	c.keyed("k", rules.Add{Line: bySKU("A", x, y), Quantity: 1, Details: metadata(m, n)})
	wantReplayed(t, c.keyed("k", rules.Add{Line: bySKU("A", y, x), Quantity: 1, Details: metadata(n, m)}), true)
}

func TestKeysOfSteps(t *testing.T) {
	c := create(t, start(t, Options{}))
	step := func(key string, command rules.Command) rules.Step { return rules.Step{Command: command, Key: key} }
	one, two, three := step("1", addN("A", 1)), step("2", addN("A", 2)), step("3", decrement("A", 3))

	wantReplayed(t, c.request(Request{Steps: []rules.Step{one, two}}), false)
	r := c.request(Request{Steps: []rules.Step{two, three}})
	wantReplayed(t, r, false)
	if !r.Steps[0].Replayed || r.Steps[1].Replayed || r.Steps[0].Quantity != 3 || r.Steps[1].Quantity != 0 {
		t.Errorf("got the step results %+v, want only the first replayed, with quantities 3 and 0", r.Steps)
	}
	c.want("")
	wantReplayed(t, c.request(Request{Steps: []rules.Step{one, two, three}}), true)
	c.want("")

	_, err := c.try(Request{Steps: []rules.Step{one, step("3", addN("A", 3))}})
	wantReason(t, err, rules.OperationReused)
	var at *rules.StepError
	if !errors.As(err, &at) || at.Step != 1 {
		t.Errorf("got %v, want an error for step 1", err)
	}
	// A request with an unkeyed step is not a replay, but its keyed steps still count once.
	r = c.request(Request{Steps: []rules.Step{one, {Command: addN("B", 1)}}})
	wantReplayed(t, r, false)
	c.want("B=1")
}

func TestKeyTwiceInOneBatch(t *testing.T) {
	c := create(t, start(t, Options{}))
	step := rules.Step{Command: addN("A", 1), Key: "k"}
	r := c.request(Request{Steps: []rules.Step{step, step}})
	if r.Steps[0].Replayed || !r.Steps[1].Replayed {
		t.Errorf("got the step results %+v, want only the second replayed", r.Steps)
	}
	c.want("A=1")
	if n := len(c.read().Operations); n != 1 {
		t.Errorf("got %d operation records, want 1", n)
	}
	wantReplayed(t, c.request(Request{Steps: []rules.Step{step, step}}), true)
	c.want("A=1")
	_, err := c.try(Request{Steps: []rules.Step{{Command: addN("B", 1), Key: "l"}, {Command: addN("B", 2), Key: "l"}}})
	wantReason(t, err, rules.OperationReused)
	c.want("A=1")
}

// The retry of a command that changed nothing has no effect either, even if the cart has changed since.
func TestRetryOfANoOp(t *testing.T) {
	for _, command := range []rules.Command{decrement("A", 1), remove("A"), setN("A", 0), rules.Clear{}} {
		c := create(t, start(t, Options{}))
		wantReplayed(t, c.keyed("k", command), false)
		c.do(addN("A", 2))
		wantReplayed(t, c.keyed("k", command), true)
		c.want("A=2")
	}
	c := create(t, start(t, Options{}))
	c.keyed("k", rules.RemoveCode{Code: "X"})
	c.do(rules.PutCode{Code: "X"})
	c.keyed("k", rules.RemoveCode{Code: "X"})
	if !c.read().Members.Has("X") {
		t.Error("the retry removed the code")
	}
}

func TestRetryUnderAnIfMatch(t *testing.T) {
	c := create(t, start(t, Options{}))
	match := []uint64{rules.Version(c.read())}
	q := Request{Key: "k", IfMatch: match, Steps: stepsOf([]rules.Command{addN("A", 1)})}
	wantReplayed(t, c.request(q), false)
	wantReplayed(t, c.request(q), true)
	c.want("A=1")

	q.Key = "another"
	_, err := c.try(q)
	wantReason(t, err, rules.PreconditionFailed)
	_, err = c.try(Request{IfMatch: []uint64{}, Steps: q.Steps})
	wantReason(t, err, rules.PreconditionFailed)
	q.IfMatch = append(match, rules.Version(c.read()))
	c.request(q)
	c.want("A=2")
}

func TestOperationRecordsExpire(t *testing.T) {
	now := newClock()
	c := create(t, start(t, Options{Now: now.Now, Elapsed: now.elapsed}))
	c.keyed("live", addN("L", 1))
	c.keyed("spent", addN("S", 1))
	c.keyed("removal", remove("S"))
	now.advance(rules.RetryWindow - time.Minute)
	c.do(addN("X", 1))
	if n := len(c.read().Operations); n != 3 {
		t.Fatalf("got %d operation records within the retry window, want 3", n)
	}
	now.advance(2 * time.Minute)
	// Only a new event drops old records, and a replay creates none.
	wantReplayed(t, c.keyed("spent", addN("S", 1)), true)
	c.want("L=1 X=1")
	c.do(addN("X", 1))
	if n := len(c.read().Operations); n != 1 {
		t.Fatalf("got %d operation records after the retry window, want only that of the live line", n)
	}
	wantReplayed(t, c.keyed("spent", addN("S", 1)), false)
	wantReplayed(t, c.keyed("live", addN("L", 1)), true)
	c.want("L=1 S=1 X=2")
}

// A request that two partitioned nodes have both executed counts once after their states are joined.
func TestRetryAtAnotherReplica(t *testing.T) {
	now := newClock()
	db := newFakeStore()
	c := create(t, start(t, Options{Store: db, Now: now.Now, Elapsed: now.elapsed}), addN("A", 1))
	there := newFakeStore()
	there.put(c.id, db.state(c.id))
	d := c.at(start(t, Options{Store: there, Now: now.Now, Elapsed: now.elapsed}))
	wantReplayed(t, c.keyed("k", addN("A", 2)), false)
	wantReplayed(t, d.keyed("k", addN("A", 2)), false)

	both := newFakeStore()
	both.put(c.id, crdt.Join(db.state(c.id), there.state(c.id)))
	e := c.at(start(t, Options{Store: both, Now: now.Now, Elapsed: now.elapsed}))
	e.want("A=3")
	wantReplayed(t, e.keyed("k", addN("A", 2)), true)
	e.do(remove("A"))
	wantReplayed(t, e.keyed("k", addN("A", 2)), true)
	e.want("")
}

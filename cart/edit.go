package cart

import (
	"bytes"
	"context"
	"slices"
	"time"

	"cartd/crdt"
)

// edit is the application of one request to a cart: a state that evolves command by command.
type edit struct {
	event  crdt.Event // of the command that is being applied
	state  *State
	delta  *crdt.Delta // of all commands so far, or nil
	limits Limits
	keys   map[LineID]string // of all lines, once one was asked for by id
	now    moment
	clock  func() time.Time

	from     *State     // that the request found
	kind     recordKind // of the command that is being applied
	idsApart bool       // the ids of steps have room of their own

	contextSize int // as in Options; 0: no checkpoints are made

	catalogue *Catalogue // nil: anything may be added
	trusted   bool       // what the catalogue does not have, too
}

// run applies the steps of a request that were not executed before.
func (e *edit) run(ctx context.Context, replica crdt.ReplicaID, q *Request) (Result, error) {
	mark, ids := q.operationIDs()
	known, all, err := replays(e.state, q.Steps, ids)
	if err != nil {
		return Result{}, err
	}
	if !all {
		if err := e.unmet(q); err != nil {
			return Result{}, err
		}
	}
	var marked crdt.Operations
	if mark != (OperationID{}) {
		if marked, err = executed(e.state, mark, nil); err != nil {
			return Result{}, err
		}
	}
	event := crdt.Event{Replica: replica}
	if q.Context != nil {
		event.Context, event.Narrowed = q.Context.vector(e.state), true
	}
	var refusal rejection
	execute := func(step int, c Command, id OperationID, kind recordKind) {
		event.At, event.Operation, e.kind = e.state.Lifetime.Updated.Next(e.clock()), id, kind
		if event.Narrowed && e.delta != nil { // those before it in the request
			event.Also = event.Also.With(crdt.Dot{Replica: replica, Seq: e.state.VV.Get(replica)})
		}
		if err := e.apply(event, c); err != nil {
			refusal.add(err, step) // the rest is tried without it, to tell of all faults at once
		}
	}
	aside := e.setRecordsAside(q)
	if mark != (OperationID{}) && len(marked) == 0 && !all {
		execute(0, note{}, mark, q.keyKind())
	}
	result := Result{Steps: make([]StepResult, len(q.Steps)), Replayed: all}
	for i, step := range q.Steps {
		if ctx.Err() != nil {
			return Result{}, errBusy
		}
		at := &result.Steps[i]
		key, _ := e.find(step.Command.about())
		if at.Replayed = len(known[i]) > 0 || ids[i] != (OperationID{}) && slices.Contains(ids[:i], ids[i]); !at.Replayed {
			execute(i, step.Command, ids[i], q.stepKind(i))
		}
		for _, o := range known[i] {
			event.Also = event.Also.With(o.Dot)
		}
		if key != "" {
			at.Line, at.Quantity = lineIDOf(key), quantityOf(e.state, key)
		}
	}
	if err := refusal.err(); err != nil || e.delta == nil {
		return result, err
	}
	if aside {
		e.state = after(e.from, e.delta)
	}
	return result, e.checkRecords(q)
}

// apply applies a command under an event, or refuses it and changes nothing.
func (e *edit) apply(event crdt.Event, c Command) error {
	e.event = event
	key, line := e.find(c.about())
	present := line != nil && e.state.Quantity(line) > 0
	if c.about().Required && !present {
		return errLineNotFound
	}
	delta, err := c.apply(e, key, present)
	if err != nil || delta == nil {
		return err
	}
	delta.Lifetime.Expires = crdt.TimestampAt(event.At.Time().Add(TimeToLive))
	for i := range delta.Operations {
		delta.Operations[i].At = e.stamp(event.At)
	}
	if e.delta == nil { // once a request
		e.forget(event, delta)
		e.checkpoint(event, delta)
	}
	before := e.state
	e.state = after(before, delta)
	if err := e.checkStep(before, c, key); err != nil {
		e.state, e.keys = before, nil
		return err
	}
	if e.delta == nil {
		e.delta = delta
	} else {
		e.delta = crdt.Merge(e.delta, delta)
	}
	return nil
}

// after returns a state after a delta that was made on it.
func after(s *State, d *crdt.Delta) *State {
	s, err := s.Apply(d)
	if err != nil {
		panic(err) // an author has what its own events need
	}
	return s
}

// find returns the key of the line that r names, and the line, or nil where it never was in the cart.
// Then the key is that of the product, or "" where r has none.
func (e *edit) find(r LineRef) (key string, line *crdt.Line) {
	switch {
	case r.SKU != "":
		key = lineKey(r.SKU, r.Options)
		// The first release stored SKUs as they came: such a line is named as it is shown.
		if sku := lineSKU(r.SKU); sku != r.SKU && quantityOf(e.state, key) == 0 &&
			(len(key) > MaxLineKey || !e.catalogue.tellsApart(r.SKU, sku, currencyOf(e.state))) {
			key = lineKey(sku, r.Options)
		}
		return key, e.state.Line(key)
	case r.ID != (LineID{}):
		if line = e.lineByID(r.ID); line != nil {
			return line.Key, line
		}
	}
	return "", nil
}

// findCode returns the discount code that a text names: one that is stored just so, or what is seen of it.
func (e *edit) findCode(text string) string {
	if e.state.Members.Has(text) {
		return text
	}
	return trim(text)
}

// lineByID returns the line of an id, or nil. The ids of all lines are computed once for a request,
// and again when it has added a line.
func (e *edit) lineByID(id LineID) *crdt.Line {
	if len(e.keys) != len(e.state.Lines) {
		e.keys = make(map[LineID]string, len(e.state.Lines))
		for _, l := range e.state.Lines {
			e.keys[lineIDOf(l.Key)] = l.Key
		}
	}
	key, ok := e.keys[id]
	if !ok {
		return nil
	}
	return e.state.Line(key)
}

var errLineNotFound = &Error{Reason: LineNotFound, Detail: "there is no such line in the cart"}

// worthAnEvent reports whether a command that changes something, or does not, has to be remembered:
// an operation that found nothing must not find something when it is retried.
func (e *edit) worthAnEvent(changes bool) bool {
	return changes || e.event.Operation != (OperationID{})
}

// executed returns the records of earlier executions of an operation. It refuses an id that differs
// only in what the command was from a known one, or from one of those before it in the request.
func executed(state *State, id OperationID, before []OperationID) (crdt.Operations, error) {
	known := state.Operations.Of(id)
	another := func(earlier OperationID) bool {
		return earlier != id && bytes.Equal(earlier[:operationPrefix], id[:operationPrefix])
	}
	if len(known) == 0 && (len(state.Operations.WithPrefix(id[:operationPrefix])) > 0 || slices.ContainsFunc(before, another)) {
		return nil, &Error{Reason: OperationReused, Detail: "the key was used for another request"}
	}
	return known, nil
}

// replays returns, for each step of a request, the records of its earlier executions, and whether
// all steps have some.
func replays(state *State, steps []Step, ids []OperationID) (known []crdt.Operations, all bool, err error) {
	known = make([]crdt.Operations, len(ids))
	all = len(ids) > 0
	for i, id := range ids {
		if id != (OperationID{}) {
			if known[i], err = executed(state, id, ids[:i]); err != nil {
				if steps[i].Key != "" { // else the key of the request is at fault
					err = inStep(err, i)
				}
				return nil, false, err
			}
		}
		all = all && len(known[i]) > 0
	}
	return known, all, nil
}

package rules

import (
	"context"
	"slices"

	"cartd/crdt"
)

// edit applies one request to a cart, advancing the state command by command.
type edit struct {
	Editor
	from  *State // the state before the request
	state *State
	delta *crdt.Delta       // combined delta of the commands so far, or nil
	keys  map[LineID]string // line keys by id, built at the first lookup by id

	// The event and record kind of the current command.
	event crdt.Event
	kind  recordKind
}

// run applies the steps of a request, skipping those that were already executed.
func (e *edit) run(ctx context.Context, q *Request) (Outcome, error) {
	mark, ids := q.operationIDs()
	ofGuests := e.guestIDs(q)
	ofGuests.adopt(e.state, ids)
	known, all, err := replays(e.state, q.Steps, ids)
	if err != nil {
		return Outcome{}, err
	}
	if !all {
		if err := e.unmet(q); err != nil {
			return Outcome{}, err
		}
	}
	var marked crdt.Operations
	if mark != (OperationID{}) {
		marked, err = executed(e.state, mark, nil)
		if err != nil {
			return Outcome{}, err
		}
	}
	event := e.Editor.event(e.state, 0)
	if q.Context != nil {
		event.Context, event.Narrowed = q.Context.vector(e.state), true
	}
	var failures stepErrors
	execute := func(step int, c Command, id OperationID, kind recordKind) {
		event.At = e.state.Lifetime.Updated.Next(e.Clock())
		event.Operation = id
		e.kind = kind
		if event.Narrowed && e.delta != nil { // a step also observes the earlier steps of its request
			event.Also = event.Also.With(crdt.Dot{Replica: e.Replica, Seq: e.state.VV.Get(e.Replica)})
		}
		if err := e.apply(event, c); err != nil {
			failures.add(err, step) // continue with the other steps, to report all errors at once
		}
	}
	aside := e.setRecordsAside(q)
	if mark != (OperationID{}) && len(marked) == 0 && !all {
		execute(0, Touch{}, mark, q.keyKind())
	}
	result := Outcome{State: e.from, Steps: make([]StepResult, len(q.Steps)), Replayed: all}
	for i, step := range q.Steps {
		if ctx.Err() != nil {
			return Outcome{}, ErrBusy
		}
		at := &result.Steps[i]
		key, _ := e.find(step.Command.target())
		repeatsEarlierStep := ids[i] != (OperationID{}) && slices.Contains(ids[:i], ids[i])
		at.Replayed = len(known[i]) > 0 || repeatsEarlierStep
		if !at.Replayed {
			execute(i, step.Command, ids[i], q.stepKind(i))
			for _, id := range ofGuests.twins(q, i) {
				execute(i, Touch{}, id, kindTwin)
			}
		}
		for _, o := range known[i] {
			event.Also = event.Also.With(o.Dot)
		}
		if key != "" {
			at.Line, at.Quantity = lineIDOf(key), quantityOf(e.state, key)
		}
	}
	if err := failures.err(); err != nil {
		return Outcome{}, err
	}
	if e.delta == nil {
		return result, nil
	}
	if aside {
		e.state = applyDelta(e.from, e.delta)
	}
	result.State, result.Delta = e.state, e.delta
	return result, e.checkRecords(q)
}

// apply applies one command as the given event. If it returns an error, the state is unchanged.
func (e *edit) apply(event crdt.Event, c Command) error {
	e.event = event
	key, line := e.find(c.target())
	present := line != nil && e.state.Quantity(line) > 0
	if c.target().Required && !present {
		return errLineNotFound
	}
	delta, err := c.apply(e, key, present)
	if err == nil && delta != nil && e.observeUncovered(c, delta) {
		delta, err = c.apply(e, key, present)
	}
	if err != nil || delta == nil {
		return err
	}
	prolong(e.state, event, delta)
	for i := range delta.Operations {
		delta.Operations[i].At = e.stamp(event.At)
	}
	if e.delta == nil { // only for the first event of a request
		e.forget(event, delta)
		e.checkpoint(event, delta)
		e.dropLines(e.state, event, delta, e.state.Lifetime.Updated)
	}
	before := e.state
	e.state = applyDelta(before, delta)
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

// applyDelta returns s with d applied. d must have been created from s.
func applyDelta(s *State, d *crdt.Delta) *State {
	s, err := s.Apply(d)
	if err != nil {
		panic(err) // unreachable: s contains the base of a delta created from it
	}
	return s
}

// needsEvent reports whether the current command must create an event. A command with an operation id needs one even if
// it changes nothing, so that a retry cannot take effect later.
func (e *edit) needsEvent(changes bool) bool {
	return changes || e.event.Operation != (OperationID{})
}

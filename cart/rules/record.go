package rules

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartd/crdt"
)

// What this file has is about what a cart remembers of the operations that it has executed: a retry is known by it, for
// RetryWindow at least.
//
// Clients name their requests by keys. A node that passes on a request without one draws a key for it, so that it counts once,
// however many owners it is tried at. These keys have room of their own, and are needed for minutes where anything goes wrong.

// drawnKey is what the keys begin with that nodes draw.
const generatedKeyPrefix = "cartd-node-"

// drawnWindow is how long such a key is known at least, also where there is no room: an owner that stood still may have got
// the request, and execute it when it goes on.
const generatedKeyWindow = time.Hour

// DrawKey returns a key for a request that came without one and is passed on to nodes that own its cart.
func DrawKey() string { return generatedKeyPrefix + rand.Text() }

// KeyDrawn reports whether a node drew the key of a request, and not its client.
func KeyDrawn(key string) bool { return strings.HasPrefix(key, generatedKeyPrefix) }

// WireRules is the version that nodes announce from which on they take text as people type it, and remember more ids of steps
// than keys. Earlier ones would refuse every key for a cart that does.
const WireRules = 2

// recordKind is what a record of an operation stands for. Each kind has room of its own, but twins share that of steps.
//
// The id cannot tell: nodes of all releases derive the same one from a key, or what two of them execute would count twice. So
// the time does: it is as many ticks before a full millisecond as the number of the kind, which no clock says.
type recordKind uint16

const (
	kindClientKey    recordKind = iota // a client's key of a request
	kindGeneratedKey                   // anything under a key that a node drew
	kindStep                           // a step's own key, or a further step under the key of a request
	kindTwin                           // the id that the event before would have had in a guest's cart
	recordKinds
)

func kindOf(o crdt.Operation) recordKind {
	if kind := -recordKind(o.At); kind < recordKinds {
		return kind
	}
	return kindClientKey
}

func hasGeneratedKey(o crdt.Operation) bool { return kindOf(o) == kindGeneratedKey }

func (r *Request) keyKind() recordKind {
	if KeyDrawn(r.Key) {
		return kindGeneratedKey
	}
	return kindClientKey
}

func (r *Request) stepKind(i int) recordKind {
	if r.Steps[i].Key != "" || i > 0 && !KeyDrawn(r.Key) {
		return kindStep
	}
	return r.keyKind()
}

// stamp returns the time of the record of an operation, whose event is at another one. Where a clock had leapt, the events of
// a cart stay ahead for as long as that was, and records would stay, too.
func (e *edit) stamp(event crdt.Timestamp) crdt.Timestamp {
	at := min(event, crdt.TimestampAt(e.Now.Add(RetryWindow)))
	if e.kind == kindClientKey {
		return at
	}
	return crdt.TimestampAt(at.Time()) - crdt.Timestamp(e.kind)
}

// setRecordsAside spares the steps of a batch copying many records each, and reports whether it did: their delta then has to be
// applied to the whole cart. Only records with aliases bear on what a step does.
func (e *edit) setRecordsAside(q *Request) bool {
	e.from = e.state
	if len(q.Steps) < 2 || len(e.state.Operations) <= MaxOperations {
		return false
	}
	light := *e.state
	light.Operations = light.Operations.Aliased()
	e.state = &light
	return true
}

// forget has an event forget the operations that nothing is left of and that are older than RetryWindow. Where another
// request might find no room, some go that are not, the oldest first: those under keys that nodes drew, after drawnWindow, and
// those that are further ahead than stamp makes them: of a clock that had leapt, so that nobody knows how old they are.
func (e *edit) forget(event crdt.Event, d *crdt.Delta) {
	ago := func(age time.Duration) crdt.Timestamp { return crdt.TimestampAt(e.Now.Add(-age)) }
	old, generatedCutoff, ahead := ago(RetryWindow), ago(generatedKeyWindow), ago(-RetryWindow-time.Hour)
	early := func(o crdt.Operation) bool { return o.At > ahead || hasGeneratedKey(o) && o.At < generatedCutoff }
	surplus := surplusOf(e.from.Operations, early)
	event.ForgetWhere(e.from, d, func(o crdt.Operation) bool {
		at := o.At + crdt.Timestamp(kindOf(o))
		return at < old && at < crdt.TimestampAt(e.Now.since(at, RetryWindow).Add(-RetryWindow)) ||
			early(o) && o.At <= surplus[hasGeneratedKey(o)]
	})
}

// surplusOf returns, for records under keys that nodes drew and for others, up to what time those go that may go early. There
// is none while there is room.
func surplusOf(records crdt.Operations, early func(crdt.Operation) bool) map[bool]crdt.Timestamp {
	const full = maxRecords - MaxOperations
	if len(records) <= full {
		return nil
	}
	last := make(map[bool]crdt.Timestamp)
	for _, byNode := range []bool{false, true} {
		var times []crdt.Timestamp
		n := 0
		for _, o := range records {
			if hasGeneratedKey(o) != byNode {
				continue
			}
			if n++; o.Spent && early(o) {
				times = append(times, o.At)
			}
		}
		if n > full && len(times) > 0 {
			slices.Sort(times)
			last[byNode] = times[min(len(times), maxRecords/10)-1] // not one with each request
		}
	}
	return last
}

// checkRecords refuses a request that made the cart remember too many operations of a kind. What it forgot makes room.
func (e *edit) checkRecords(q *Request) error {
	n := len(e.state.Operations)
	if n <= maxRecords || n <= 2*maxStepIDs && onlyRemoves(q.Steps) { // what these cancel is forgotten in time, and makes room
		return nil
	}
	separateStepQuota := e.Wire == nil || e.Wire() >= WireRules
	had, has := countRecords(e.from, separateStepQuota), countRecords(e.state, separateStepQuota)
	for kind, limit := range [recordKinds]int{kindClientKey: maxRecords, kindGeneratedKey: maxRecords, kindStep: maxStepIDs} {
		if has[kind] <= max(limit, had[kind]) {
			continue
		}
		what := "idempotency keys"
		if !separateStepQuota {
			what = "idempotency keys and operation ids"
		} else if recordKind(kind) == kindStep {
			what = "operation ids"
		}
		return &Error{Reason: TooManyOperations, Detail: fmt.Sprintf("the cart has reached its limit of %d %s, which it keeps for at least 48 hours; retry later", limit, what)}
	}
	return nil
}

func countRecords(s *State, separateStepQuota bool) (n [recordKinds]int) {
	for _, o := range s.Operations {
		n[kindOf(o)]++
	}
	n[kindStep], n[kindTwin] = n[kindStep]+n[kindTwin], 0
	if !separateStepQuota {
		n[kindClientKey], n[kindStep] = n[kindClientKey]+n[kindStep], 0
	}
	return n
}

func onlyRemoves(steps []Step) bool {
	return !slices.ContainsFunc(steps, func(s Step) bool { return !removes(s.Command) })
}

// executed returns the records of earlier executions of an operation. It refuses an id that differs
// only in what the command was from a known one, or from one of those before it in the request.
func executed(state *State, id OperationID, before []OperationID) (crdt.Operations, error) {
	known := state.Operations.Of(id)
	another := func(earlier OperationID) bool {
		return earlier != id && bytes.Equal(earlier[:operationPrefix], id[:operationPrefix])
	}
	if len(known) == 0 && (len(state.Operations.WithPrefix(id[:operationPrefix])) > 0 || slices.ContainsFunc(before, another)) {
		return nil, &Error{Reason: OperationReused, Detail: "the idempotency key was already used for a different request; use a new key"}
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

package rules

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"cartd/crdt"
)

// A cart keeps a record of each executed operation for at least RetryWindow, to recognize retries.
//
// Clients identify their requests by idempotency keys. A node that forwards a request without a key generates one, so
// that the request counts once even if it is tried at several owners. Generated keys have a separate quota, and are
// needed for minutes if something fails.

// generatedKeyPrefix starts every idempotency key that a node generates.
const generatedKeyPrefix = "cartd-node-"

// generatedKeyWindow is the minimum time for which a generated key is kept, even if the quota is full. A stalled owner
// may have received the request and may execute it when it resumes.
const generatedKeyWindow = time.Hour

// DrawKey generates an idempotency key for a request that has none and is forwarded to its cart's owners.
func DrawKey() string { return generatedKeyPrefix + rand.Text() }

// KeyDrawn reports whether an idempotency key has the prefix of those that [DrawKey] generates, which distinguishes
// them from keys chosen by clients.
func KeyDrawn(key string) bool { return strings.HasPrefix(key, generatedKeyPrefix) }

// recordKind classifies the record that a cart keeps of an executed operation. Each kind has its own quota, except that
// kindTwin shares the quota of kindStep.
//
// The kind cannot be encoded in the id: all releases must derive the same id from a key, or an operation executed by
// two releases would count twice. It is encoded in the record's timestamp instead, which for every kind but
// kindClientKey is set to kind ticks before a full millisecond. No clock produces such a time.
type recordKind uint16

const (
	kindClientKey    recordKind = iota // a client's key for a request
	kindGeneratedKey                   // any operation under a node-generated key
	kindStep                           // a step's own key, or a step after the first under a request's key
	kindTwin                           // the id that the preceding event would have in a merged guest cart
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
	laterStepOfClientKey := i > 0 && !KeyDrawn(r.Key)
	if r.Steps[i].Key != "" || laterStepOfClientKey {
		return kindStep
	}
	return r.keyKind()
}

// stamp returns the timestamp for the operation record of an event, with the record's kind encoded in it. It is at most
// RetryWindow ahead of the current time. After a clock has jumped forward, a cart's event timestamps stay ahead for the
// length of the jump, and records would otherwise be kept that long too.
//
// The limit does not apply if the current time is before the cart's creation. The clock is then probably behind, and a
// record dated by it would be dropped as soon as it is corrected.
func (e *edit) stamp(event crdt.Timestamp) crdt.Timestamp {
	at := event
	if crdt.TimestampAt(e.Now.Time) >= e.state.Lifetime.Created {
		at = min(event, crdt.TimestampAt(e.Now.Add(RetryWindow)))
	}
	if e.kind == kindClientKey {
		return at
	}
	return crdt.TimestampAt(at.Time()) - crdt.Timestamp(e.kind)
}

// setRecordsAside saves e.state in e.from. If q has several steps and the cart has many operation records, it then
// drops records from e.state, so that each step need not copy them all, and reports true. It keeps the records of
// operations that were executed more than once (aliases), the only ones that affect a step's result. If it reports
// true, the caller must apply the final delta to the full state, e.from.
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

// forget makes the event drop operation records that are older than RetryWindow and have no live entry. If a quota is
// nearly full, it also drops some younger records, oldest first. Eligible for that are records under generated keys
// that are older than generatedKeyWindow, and records dated further ahead than stamp allows. The latter come from a
// clock that jumped, so their age is unknown.
func (e *edit) forget(event crdt.Event, d *crdt.Delta) {
	ago := func(age time.Duration) crdt.Timestamp { return crdt.TimestampAt(e.Now.Add(-age)) }
	old := ago(RetryWindow)
	generatedCutoff := ago(generatedKeyWindow)
	ahead := ago(-RetryWindow - time.Hour)
	early := func(o crdt.Operation) bool { return o.At > ahead || hasGeneratedKey(o) && o.At < generatedCutoff }
	surplus := surplusOf(e.from.Operations, early)
	event.Forget(e.from, d, func(o crdt.Operation) bool {
		at := o.At + crdt.Timestamp(kindOf(o))
		if at < old && at < crdt.TimestampAt(e.Now.since(at, RetryWindow).Add(-RetryWindow)) {
			return true
		}
		return early(o) && o.At <= surplus[hasGeneratedKey(o)]
	})
}

// surplusOf selects the operation records to drop before their time because a quota is nearly full. It returns the
// cutoff time up to which records that satisfy early are dropped, for each of two groups: the map key is true for
// records under node-generated keys and false for all others. A group has no cutoff unless it is nearly full.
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
			n++
			if o.Spent && early(o) {
				times = append(times, o.At)
			}
		}
		if n > full && len(times) > 0 {
			slices.Sort(times)
			last[byNode] = times[min(len(times), maxRecords/10)-1] // drop a batch, rather than one record per request
		}
	}
	return last
}

// checkRecords rejects a request that increased the number of operation records of some kind beyond its quota. Records
// that the request dropped do not count. A request that only removes lines is exempt while the cart has at most
// 2*maxStepIDs records.
func (e *edit) checkRecords(q *Request) error {
	n := len(e.state.Operations)
	if n <= maxRecords {
		return nil
	}
	if n <= 2*maxStepIDs && onlyRemoves(q.Steps) { // the records of canceled entries can expire, which frees quota
		return nil
	}
	had, has := countRecords(e.from), countRecords(e.state)
	for kind, limit := range [recordKinds]int{kindClientKey: maxRecords, kindGeneratedKey: maxRecords, kindStep: maxStepIDs} {
		if has[kind] <= max(limit, had[kind]) {
			continue
		}
		what := "idempotency keys"
		if recordKind(kind) == kindStep {
			what = "operation ids"
		}
		return &Error{
			Reason: TooManyOperations,
			Detail: fmt.Sprintf("the cart has reached its limit of %d %s, which it keeps for at least 48 hours; retry later", limit, what),
		}
	}
	return nil
}

func countRecords(s *State) (n [recordKinds]int) {
	for _, o := range s.Operations {
		n[kindOf(o)]++
	}
	n[kindStep], n[kindTwin] = n[kindStep]+n[kindTwin], 0
	return n
}

func onlyRemoves(steps []Step) bool {
	return !slices.ContainsFunc(steps, func(s Step) bool { return !removes(s.Command) })
}

// executed returns the records of earlier executions of operation id. If there are none, it returns an OperationReused
// error if the same idempotency key was used for a different command, either in the cart or in before, the ids of the
// request's earlier steps.
func executed(state *State, id OperationID, before []OperationID) (crdt.Operations, error) {
	known := state.Operations.Of(id)
	if len(known) > 0 {
		return known, nil
	}
	another := func(earlier OperationID) bool {
		return earlier != id && bytes.Equal(earlier[:operationPrefix], id[:operationPrefix])
	}
	if len(state.Operations.WithPrefix(id[:operationPrefix])) > 0 || slices.ContainsFunc(before, another) {
		return nil, &Error{Reason: OperationReused, Detail: "the idempotency key was already used for a different request; use a new key"}
	}
	return known, nil
}

// replays returns the records of earlier executions for each step of a request. all reports whether every step was
// already executed.
func replays(state *State, steps []Step, ids []OperationID) (known []crdt.Operations, all bool, err error) {
	known = make([]crdt.Operations, len(ids))
	all = len(ids) > 0
	for i, id := range ids {
		if id != (OperationID{}) {
			known[i], err = executed(state, id, ids[:i])
			if err != nil {
				if steps[i].Key != "" { // otherwise the error concerns the request's key, not this step
					err = inStep(err, i)
				}
				return nil, false, err
			}
		}
		all = all && len(known[i]) > 0
	}
	return known, all, nil
}

// operationPrefix is the number of leading bytes of an operation id that are derived from the idempotency key. The
// remaining bytes are a fingerprint of the command, so ids of different commands under one key share only the prefix.
const operationPrefix = 12

// operationID returns the id of the command at position index under a client's idempotency key in a cart.
func operationID(cart ID, key string, index int, fingerprint uint32) (id OperationID) {
	b := make([]byte, 0, 64)
	b = append(b, cart[:]...)
	b = binary.AppendUvarint(b, uint64(index))
	b = append(b, key...)
	sum := sha256.Sum256(b)
	copy(id[:operationPrefix], sum[:])
	binary.BigEndian.PutUint32(id[operationPrefix:], fingerprint)
	return id
}

// fingerprint hashes the steps, to distinguish different commands sent under the same key.
func fingerprint(steps ...Step) uint32 {
	b := make([]byte, 0, 128)
	for _, s := range steps {
		b = s.Command.append(appendText(b, s.Key))
	}
	return uint32(xxhash.Sum64(b))
}

// operationIDs returns the operation id of each step. It is derived from the step's own key or else from the request's
// key, and is zero if there is neither. The request's key is normally recorded with the first step. If that step has
// its own key, mark is the id for an extra event that only records the request's key.
func (r *Request) operationIDs() (mark OperationID, ids []OperationID) {
	ids = make([]OperationID, len(r.Steps))
	var whole uint32
	if r.Key != "" {
		whole = fingerprint(r.Steps...)
	}
	ofRequest := func(i int) OperationID { return operationID(r.Cart, "request\x00"+r.Key, i, whole) }
	for i, s := range r.Steps {
		switch {
		case s.Key != "":
			ids[i] = operationID(r.Cart, "step\x00"+s.Key, 0, fingerprint(s))
			if i == 0 && r.Key != "" {
				mark = ofRequest(0)
			}
		case r.Key != "":
			ids[i] = ofRequest(i)
		}
	}
	return mark, ids
}

package pull

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/pack"
	"cartd/internal/base/slots"
)

const (
	// lanes is how many requests for states are in flight. One lane uses the link while the other waits or saves.
	lanes = 2
	// bytesPerCart converts the size of a page of states to bytes.
	bytesPerCart = maxStatesBytes / maxStates
	// saveBatch limits the carts that a lane commits at once, since shoppers' writes wait for that commit.
	saveBatch = 256
	// stepsPerRange is about how many round trips the comparison of a range should take, including its states.
	stepsPerRange = 4
)

var errNoResponse = errors.New("the region did not respond, or cannot read its database")

// copier compares carts with a remote region and saves those that are ahead there. It knows nothing of bookmarks.
type copier struct {
	*Puller
	region string

	logPages, rangePages, localPages, statePages pager

	pulled atomic.Int64

	timing  sync.Mutex
	latency time.Duration // of the fastest query so far, which smaller pages cannot shorten
}

// rejection is a pulled cart that the local store did not accept.
type rejection struct {
	id    rules.ID
	cause error
}

func (c *copier) logRejection(r rejection) {
	c.o.Logger.Error("the store rejects a cart from another region; skipping it and retrying later",
		"region", c.region, "cart", r.id.String(), "error", r.cause)
}

func (p *Puller) newCopier(region string) *copier {
	return &copier{
		Puller:     p,
		region:     region,
		logPages:   pager{limit: maxRows},
		rangePages: pager{limit: maxRows},
		localPages: pager{limit: maxRows},
		statePages: pager{limit: maxStates},
	}
}

// query sends a request and waits for the response. took excludes the link's latency.
func (c *copier) query(ctx context.Context, q request) (_ []byte, took time.Duration, _ error) {
	if err := ctx.Err(); err != nil {
		return nil, 0, err
	}
	var response []byte
	var ok bool
	start, done := c.now(), make(chan struct{})
	c.o.Regions.QueryRegion(c.region, q.encode(), func(b []byte, responded bool) {
		response, ok = b, responded
		close(done)
	})
	c.o.Tasks.Scheduler().Wait(done, ctx.Done(), nil)
	switch {
	case !sched.Closed(done):
		return nil, 0, ctx.Err()
	case !ok:
		return nil, 0, errNoResponse
	}
	took = c.now() - start
	c.timing.Lock()
	defer c.timing.Unlock()
	if c.latency == 0 || took < c.latency {
		c.latency = max(took, 1)
	}
	return response, took - c.latency, nil
}

// readLog returns the next page of the region's change log.
func (c *copier) readLog(ctx context.Context, after store.LogPosition) (page store.LogPage, err error) {
	q := changesRequest{after, c.logPages.size()}
	response, took, err := c.query(ctx, q)
	if err == nil {
		page, err = decodeChanges(response)
	}
	c.logPages.adapt(q.limit, page.More, took, err)
	return page, err
}

// copiedRange is the result of copyRange.
type copiedRange struct {
	Comparison
	rejected []rejection
}

// copyRange copies the carts that q lists. local is as for [Puller.Compare]. took is a measure for the size of q.
func (c *copier) copyRange(
	ctx context.Context, q versionsRequest, local []store.StoredVersion,
) (_ copiedRange, took time.Duration, _ error) {
	response, took, err := c.query(ctx, q)
	if err != nil {
		return copiedRange{}, 0, err
	}
	remote, err := decodeVersions(response, q)
	if err != nil {
		return copiedRange{}, 0, err
	}
	result := copiedRange{Comparison: Comparison{Reached: q.last, Examined: len(remote)}}
	if len(remote) == 0 {
		return result, took, nil
	}
	highest := remote[len(remote)-1].ID
	if len(remote) == q.limit {
		result.Reached = highest
	}
	defer c.ranges.claim(ctx, c.o.Tasks.Scheduler(), remote[0].ID, highest)()
	start, before := c.now(), c.pulled.Load()
	result.rejected, err = c.copyCarts(ctx, remote, local)
	if err != nil {
		return copiedRange{}, 0, err
	}
	result.Pulled = int(c.pulled.Load() - before)
	return result, max(took, (c.now()-start)/stepsPerRange), nil
}

// want is a cart whose remote version differs from the local one.
type want struct {
	store.StoredVersion         // of the remote region
	stored              bool    // the local store has the cart
	unread              bool    // has must be read from the local store
	has                 crdt.VV // the events in the local store
}

func isTombstone(v store.StoredVersion) bool {
	return v.Version == store.VersionHash(v.ID, &crdt.State{Erased: true})
}

// copyCarts makes the local store include the given remote versions, except those that it rejects. It reads the local
// versions if local is nil.
func (c *copier) copyCarts(ctx context.Context, remote, local []store.StoredVersion) (_ []rejection, err error) {
	if local == nil {
		local, err = c.localVersions(ctx, idsOf(remote))
		if err != nil {
			return nil, err
		}
	}
	wants := differing(remote, local)
	parts := slices.Collect(slices.Chunk(wants, max(minPage, (len(wants)+lanes-1)/lanes)))
	byLane, err := sched.Map(c.o.Tasks.Scheduler(), lanes, parts, func(wants []want) (all []rejection, _ error) {
		for len(wants) > 0 {
			n, rejected, err := c.copyStates(ctx, wants)
			if err != nil {
				return nil, err
			}
			all = append(all, rejected...)
			clear(wants[:n])
			wants = wants[n:]
		}
		return all, nil
	})
	return slices.Concat(byLane...), err
}

func (c *copier) localVersions(ctx context.Context, ids []rules.ID) (all []store.StoredVersion, _ error) {
	for len(ids) > 0 {
		size, start := c.localPages.size(), c.now()
		n := min(size, len(ids))
		versions, err := c.o.Store.VersionsOf(ctx, ids[:n])
		c.localPages.adapt(size, n == size, c.now()-start, err)
		if err != nil {
			return nil, err
		}
		all, ids = append(all, versions...), ids[n:]
	}
	return all, nil
}

// differing returns the carts of which the local store may lack events. A tombstone lacks none, and is ahead of every
// other state.
func differing(remote, local []store.StoredVersion) (wants []want) {
	byID := make(map[rules.ID]store.StoredVersion, len(local))
	for _, v := range local {
		byID[v.ID] = v
	}
	for _, v := range remote {
		have, stored := byID[v.ID]
		mayBeBehind := have != v && !isTombstone(have)
		if !stored || mayBeBehind {
			wants = append(wants, want{StoredVersion: v, stored: stored, unread: stored && !isTombstone(v)})
		}
	}
	return wants
}

// copyStates fetches and saves one page from the front of wants, and returns how many carts it covered.
func (c *copier) copyStates(ctx context.Context, wants []want) (covered int, _ []rejection, _ error) {
	size, start := c.statePages.size(), c.now()
	q, err := c.requestFor(ctx, wants[:min(size, len(wants))], size*bytesPerCart)
	reading := c.now() - start
	var response []byte
	var took time.Duration
	if err == nil {
		response, took, err = c.query(ctx, q)
	}
	var states [][]byte
	if err == nil {
		states, err = decodeStates(response, len(q.carts))
	}
	c.statePages.adapt(size, len(states) < len(wants), max(reading, took), err)
	if err != nil {
		return 0, nil, err
	}
	rejected, err := c.save(ctx, wants, states)
	return len(states), rejected, err
}

// requestFor returns a request for the first of wants. It reads up to about maxBytes of their local states.
func (c *copier) requestFor(ctx context.Context, wants []want, maxBytes int) (statesRequest, error) {
	var ids []rules.ID
	for _, w := range wants {
		if w.unread {
			ids = append(ids, w.ID)
		}
	}
	var states []*crdt.State
	if len(ids) > 0 {
		var err error
		states, err = c.o.Store.States(ctx, ids, maxBytes)
		if err != nil {
			return statesRequest{}, err
		}
	}
	q, size := statesRequest{maxBytes: maxBytes}, 0
	for i := range wants {
		w := &wants[i]
		if w.unread {
			if len(states) == 0 {
				break
			}
			if states[0] != nil { // otherwise the cart is damaged here, and the remote state replaces it
				w.has = states[0].VV
			}
			w.unread, states = false, states[1:]
		}
		cart := cartVector{id: w.ID}
		if len(w.has) > 0 {
			if b := encodeVector(w.has); len(b) <= maxVectorBytes { // otherwise the state is sent even if it is not ahead
				cart.vector = b
			}
		}
		size += len(cart.vector)
		if size > maxRequestBytes/2 { // the ids fit in the other half
			break
		}
		q.carts = append(q.carts, cart)
	}
	return q, nil
}

// save commits the valid ones of the encoded states, which correspond to the first of wants.
func (c *copier) save(ctx context.Context, wants []want, states [][]byte) (all []rejection, _ error) {
	var changes []store.Change
	for i, encoded := range states {
		if len(encoded) == 0 {
			continue
		}
		if state := c.o.Decode(encoded, wants[i].has); state != nil {
			changes = append(changes, store.Change{ID: wants[i].ID, State: state, New: !wants[i].stored})
		}
	}
	for batch := range slices.Chunk(changes, saveBatch) {
		rejected, err := c.o.Save(ctx, batch)
		if err != nil {
			return nil, err
		}
		c.pulled.Add(int64(len(batch) - len(rejected)))
		for _, change := range batch {
			if cause := rejected[change.ID]; cause != nil {
				all = append(all, rejection{change.ID, cause})
			}
		}
	}
	return all, nil
}

const bookmarkVersion = 1

func bookmarkName(region string) string { return "pull/" + region }

// progress is the value of a region's bookmark. The zero value means that nothing has been pulled.
type progress struct {
	position store.LogPosition // the remote log's entries up to here have been checked
	passing  bool              // a full pass is open
	after    rules.ID          // the open pass has compared the carts up to this one
	compared int               // the first slots that this pass or an earlier one has compared in full
	rejected slotSet           // the slots in which the local store has rejected a cart
}

// passed returns p after the full pass has compared the carts up to last.
func (p progress) passed(last rules.ID) progress {
	if last == rules.LastID {
		return progress{position: p.position, compared: slots.Count, rejected: p.rejected}
	}
	p.after, p.compared = last, max(p.compared, slots.Of(last))
	return p
}

// encode omits the rejected slots if there are none.
func (p progress) encode() []byte {
	b := pack.AppendBytes([]byte{bookmarkVersion}, p.position)
	b = pack.AppendBytes(pack.AppendBool(b, p.passing), p.after[:])
	b = pack.AppendUint(b, uint64(p.compared))
	if p.rejected != (slotSet{}) {
		b = append(b, p.rejected[:]...)
	}
	return b
}

// decodeProgress returns the zero value for a bookmark that is missing, damaged or from a later release. That is safe,
// because it leads to a full pass.
func decodeProgress(b []byte) (p progress) {
	r := pack.NewReader(b, ErrMalformed)
	version := r.BigEndian(1)
	p.position, p.passing = r.Bytes(store.MaxLogPosition), r.Bool()
	r.ID(p.after[:])
	compared := r.Uint()
	if len(r.Rest()) > 0 {
		copy(p.rejected[:], r.Take(len(p.rejected)))
	}
	r.End()
	valid := r.Err() == nil && version == bookmarkVersion && compared <= slots.Count
	if !valid {
		return progress{}
	}
	p.compared = int(compared)
	return p
}

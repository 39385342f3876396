package restore

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/spill"
	"cartd/crdt"
)

// join puts a change into the batch as nodes send it to each other.
func (r *restoration) join(ctx context.Context, c spill.Change) error {
	d, err := crdt.DecodeDelta(c.Payload)
	if err != nil { // though it has passed its checksum
		r.skipNewer(c.ID, "file", err)
		return nil
	}
	r.read++
	return r.add(ctx, cart.Change{ID: c.ID, Delta: d}, len(c.Payload))
}

// restoration joins the carts of one store into another one.
type restoration struct {
	from, into cart.Store
	now        time.Time
	log        *slog.Logger

	keys        customerKeys
	erasedCarts []cart.ID // carts whose customer was erased under another key
	// movedAndErased has where each went. They are erased last, or that would count against a cart that she has made since.
	movedAndErased map[cart.ID]cart.ID

	batch []cart.Change
	size  int    // of the states in it, in bytes
	buf   []byte // an encoded state, used again

	read      int // carts of the backup
	changed   int // the store lacked something of them
	unchanged int
	expired   int // so long ago that every node deletes them: left out
	damaged   int // in the backup: left out
	newer     int // than this program, in the backup or in the store: left out
	rejected  int // by the store, of those that were to change
	erased    int // of those that changed or did not
	soldTwice int // checkouts
}

func (r *restoration) run(ctx context.Context) error {
	lastLogged := time.Now()
	r.movedAndErased = make(map[cart.ID]cart.ID)
	err := eachCart(ctx, r.from, func(id cart.ID) error {
		if time.Since(lastLogged) > progressInterval {
			lastLogged = time.Now()
			r.log.Info("restoring", "read", r.read, "changed", r.changed, "unchanged", r.unchanged, "damaged", r.damaged)
		}
		return r.restoreCart(ctx, id)
	})
	if err != nil {
		return err
	}
	if err := r.commit(ctx); err != nil {
		return err
	}
	return r.eraseMoved(ctx)
}

// take reads a cart of the backup, and has it put.
func (r *restoration) restoreCart(ctx context.Context, id cart.ID) error {
	state, err := r.from.Load(ctx, id)
	switch {
	case errors.Is(err, cart.ErrNotFound): // it was purged by now
		return nil
	case errors.Is(err, cart.ErrDamaged):
		r.read++
		r.damaged++
		r.log.Error("skipping a damaged cart in the backup", "cart", id.String(), "error", err)
		return nil
	case errors.Is(err, cart.ErrNewer):
		r.read++
		r.skipNewer(id, "backup", err)
		return nil
	case err != nil:
		return err
	}
	r.read++
	if state, err = r.applyErasure(ctx, cart.Listed{ID: id, State: state}); err != nil {
		return err
	}
	return r.joinCart(ctx, id, state)
}

// put puts what the store lacks of a cart into the batch.
func (r *restoration) joinCart(ctx context.Context, id cart.ID, state *crdt.State) error {
	joined, changed := state, true
	switch existing, err := r.into.Load(ctx, id); {
	case err == nil && state.Erased && rules.Moved(existing):
		r.movedAndErased[id], _ = rules.MergedInto(existing)
		r.changed++
		r.erased++
		return nil
	case err == nil && succeeds(existing, state): // she has come back since, and its lines must not
		r.expired++
		return nil
	case err == nil:
		if succeeds(state, existing) {
			state = crdt.Join(r.editor().Swept(existing), state)
		}
		joined = crdt.Join(existing, state)
		changed = cart.VersionHash(id, joined) != cart.VersionHash(id, existing)
	case errors.Is(err, cart.ErrNotFound):
	case errors.Is(err, cart.ErrNewer):
		r.skipNewer(id, "store", err)
		return nil
	case errors.Is(err, cart.ErrDamaged): // which a whole state replaces
		if joined, err = r.unlessErased(ctx, id, state); err != nil {
			return err
		}
		state = joined
	default:
		return err
	}
	switch {
	case !joined.Erased && joined.Lifetime.Expires < crdt.TimestampAt(r.now.Add(-cart.TimeToPurge)):
		r.expired++
		return nil
	case joined.Erased:
		r.erased++
	}
	if !changed {
		r.unchanged++
		return nil
	}
	r.changed++
	r.buf = crdt.AppendState(r.buf[:0], state)
	return r.add(ctx, cart.Change{ID: id, State: state}, len(r.buf))
}

// skipNewer leaves a cart to the release that wrote it.
func (r *restoration) skipNewer(id cart.ID, where string, err error) {
	r.newer++
	r.log.Error("skipping a cart written by a later release", "cart", id.String(), "in", where, "error", err)
}

// add puts a change of a size into the batch, and commits that when it is full.
func (r *restoration) add(ctx context.Context, c cart.Change, size int) error {
	r.batch = append(r.batch, c)
	if r.size += size; r.size < bytesPerCommit && len(r.batch) < cartsPerCommit {
		return nil
	}
	return r.commit(ctx)
}

// unlessErased returns the state to store of a cart that is damaged there: of one that was erased, as the version beside
// it tells, it stays so.
func (r *restoration) unlessErased(ctx context.Context, id cart.ID, state *crdt.State) (*crdt.State, error) {
	before := id // the last id that comes before it
	for i := len(before) - 1; i >= 0; i-- {
		if before[i]--; before[i] != 0xff {
			break
		}
	}
	page, err := r.into.Versions(ctx, before, id, 1)
	erased := &crdt.State{Erased: true}
	if err == nil && len(page) == 1 && page[0] == (cart.StoredVersion{ID: id, Version: cart.VersionHash(id, erased)}) {
		return erased, nil
	}
	return state, err
}

// commit commits the batch. A database that took too long is given less with each attempt, until that is a single cart.
func (r *restoration) commit(ctx context.Context) error {
	var err error
	for range commitAttempts {
		if err = r.into.Commit(ctx, r.batch); !errors.Is(err, cart.ErrNoRoom) {
			break
		}
	}
	var rejection cart.RefusedError
	if errors.As(err, &rejection) {
		err = nil
		for id, why := range rejection.Carts {
			r.rejected++
			r.log.Error("skipping a cart that the store rejects", "cart", id.String(), "error", why)
		}
	}
	clear(r.batch)
	r.batch, r.size = r.batch[:0], 0
	return err
}

const (
	cartsPerPage     = 1024
	cartsPerCommit   = 256
	bytesPerCommit   = 4 << 20
	commitAttempts   = 12
	progressInterval = 10 * time.Second
)

// succeeds reports whether a customer's cart began after another one of its id had expired.
func succeeds(later, earlier *crdt.State) bool {
	return rules.KindOf(earlier) == rules.CustomerCart && later.Lifetime.Created > earlier.Lifetime.Expires
}

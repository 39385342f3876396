package restore

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"cartd/cart/postgres"
	"cartd/cart/rules"
	"cartd/cart/spill"
	"cartd/cart/store"
	"cartd/crdt"
)

// join decodes a change from a spill file and adds it to the batch.
func (r *restoration) join(ctx context.Context, c spill.Change) error {
	d, err := crdt.DecodeDelta(c.Payload)
	if err != nil { // the checksum matched, so a later release must have written it
		r.skipNewer(c.ID, "file", err)
		return nil
	}
	r.read++
	return r.add(ctx, store.Change{ID: c.ID, Delta: d}, len(c.Payload))
}

// restoration holds the state of one restore, which joins the carts of one store into another.
type restoration struct {
	from, into store.Store
	database   *postgres.Store // into, if a backup is being restored into PostgreSQL
	now        time.Time
	log        *slog.Logger

	keys        customerKeys
	erasedCarts []rules.ID // carts whose customer was erased under a different key
	// movedAndErased maps each moved cart that the backup has erased to the cart that it was moved into. These carts
	// are erased last. Otherwise their tombstones would make erasedSince erase a cart that the customer has created
	// since.
	movedAndErased map[rules.ID]rules.ID

	batch []store.Change
	size  int    // encoded bytes of the batch, and of the carts that it is joined into
	buf   []byte // reusable buffer for an encoded state

	read      int // carts read from the backup
	changed   int // carts that were missing or outdated in the target
	unchanged int
	expired   int // skipped, because they are already due to be purged
	damaged   int // skipped, because they are damaged in the backup
	newer     int // skipped, because a later release wrote them in the backup or the target
	rejected  int // changed carts that the target rejected
	erased    int // tombstones among the changed and unchanged carts
	soldTwice int // checkouts whose units were also sold by another checkout
}

func (r *restoration) run(ctx context.Context) error {
	lastLogged := time.Now()
	r.movedAndErased = make(map[rules.ID]rules.ID)
	err := eachCart(ctx, r.from, func(id rules.ID) error {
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

// restoreCart loads a cart from the backup and joins it into the target. It counts and skips an unreadable cart.
func (r *restoration) restoreCart(ctx context.Context, id rules.ID) error {
	state, err := r.from.Load(ctx, id)
	switch {
	case errors.Is(err, rules.ErrNotFound): // purged since it was listed
		return nil
	case errors.Is(err, store.ErrDamaged):
		r.read++
		r.damaged++
		r.log.Error("skipping a damaged cart in the backup; restore another backup to recover it", "cart", id.String(), "error", err)
		return nil
	case errors.Is(err, store.ErrNewer):
		r.read++
		r.skipNewer(id, "backup", err)
		return nil
	case err != nil:
		return err
	}
	r.read++
	state, err = r.applyErasure(ctx, store.Listed{ID: id, State: state})
	if err != nil {
		return err
	}
	return r.joinCart(ctx, id, state)
}

// joinCart compares a cart with the target's copy, and adds it to the batch if the target is missing any of its
// changes.
func (r *restoration) joinCart(ctx context.Context, id rules.ID, state *crdt.State) error {
	joined, changed := state, true
	existing, err := r.into.Load(ctx, id)
	switch {
	case err == nil && state.Erased && rules.Moved(existing):
		r.movedAndErased[id], _ = rules.MergedInto(existing)
		r.changed++
		r.erased++
		return nil
	case err == nil && succeeds(existing, state): // the customer has a later cart, so the expired lines must not return
		r.expired++
		return nil
	case err == nil:
		if succeeds(state, existing) {
			state = crdt.Join(r.editor().Swept(existing), state)
		}
		joined = crdt.Join(existing, state)
		changed = store.VersionHash(id, joined) != store.VersionHash(id, existing)
	case errors.Is(err, rules.ErrNotFound):
	case errors.Is(err, store.ErrNewer):
		r.skipNewer(id, "store", err)
		return nil
	case errors.Is(err, store.ErrDamaged): // a full state replaces a damaged snapshot
		joined, err = r.unlessErased(ctx, id, state)
		if err != nil {
			return err
		}
		state = joined
	default:
		return err
	}
	switch {
	case !joined.Erased && joined.Lifetime.Expires < crdt.TimestampAt(r.now.Add(-rules.TimeToPurge)):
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
	if existing != nil { // the commit may read it again
		r.buf = crdt.AppendState(r.buf, existing)
	}
	return r.add(ctx, store.Change{ID: id, State: state}, len(r.buf))
}

// skipNewer counts and logs a cart that only a later release can restore.
func (r *restoration) skipNewer(id rules.ID, where string, err error) {
	r.newer++
	r.log.Error("skipping a cart written by a later release; run the restore again with that release",
		"cart", id.String(), "in", where, "error", err)
}

// add appends a change of the given encoded size to the batch, and commits the batch if it is full.
func (r *restoration) add(ctx context.Context, c store.Change, size int) error {
	r.batch = append(r.batch, c)
	r.size += size
	if r.size < bytesPerCommit && len(r.batch) < cartsPerCommit {
		return nil
	}
	return r.commit(ctx)
}

// unlessErased returns the state to write for a cart that is damaged in the target. If the row's stored version shows
// that the cart was erased, that is a tombstone. Otherwise it is state.
func (r *restoration) unlessErased(ctx context.Context, id rules.ID, state *crdt.State) (*crdt.State, error) {
	before := id // decremented below to the id that immediately precedes id
	for i := len(before) - 1; i >= 0; i-- {
		before[i]--
		if before[i] != 0xff {
			break
		}
	}
	page, err := r.into.Versions(ctx, before, id, 1)
	erased := &crdt.State{Erased: true}
	if err == nil && len(page) == 1 && page[0] == (store.StoredVersion{ID: id, Version: store.VersionHash(id, erased)}) {
		return erased, nil
	}
	return state, err
}

// commit commits the batch, with retries. After each timeout, the PostgreSQL store halves its statements, down to a
// single cart. Carts that the store rejects are logged and skipped.
func (r *restoration) commit(ctx context.Context) error {
	var err error
	for range commitAttempts {
		if err = r.into.Commit(ctx, r.batch); !errors.Is(err, store.ErrUnavailable) {
			break
		}
	}
	if rejection, ok := errors.AsType[store.RefusedError](err); ok {
		err = nil
		for id, why := range rejection.Carts {
			r.rejected++
			r.log.Error("skipping a cart that the store rejects; fix the cause in the error, then run the restore again",
				"cart", id.String(), "error", why)
		}
	}
	clear(r.batch)
	r.batch, r.size = r.batch[:0], 0
	return err
}

const (
	cartsPerPage     = 1024
	cartsPerCommit   = 256
	bytesPerCommit   = 2 << 20
	commitAttempts   = 12
	progressInterval = 10 * time.Second
)

// succeeds reports whether later was created after earlier, a customer cart with the same id, had expired.
func succeeds(later, earlier *crdt.State) bool {
	return rules.KindOf(earlier) == rules.CustomerCart && later.Lifetime.Created > earlier.Lifetime.Expires
}

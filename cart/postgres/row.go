package postgres

import (
	"context"
	"errors"
	"fmt"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/pg"
)

// selectRows reads snapshots and fragments in one statement, so that it sees a consistent state. A fragment that is
// concurrently moved into a snapshot appears in one of the two.
const selectRows = `SELECT id, revision, state, checksum, ` + pg.IsSynchronous + ` FROM carts WHERE id = ANY($1)
	UNION ALL SELECT id, CAST(0 AS BIGINT), delta, checksum, ` + pg.IsSynchronous + ` FROM fragments WHERE id = ANY($1)`

// selectRow is selectRows for one cart. The server reuses its plan, whereas it plans an array of one id each time.
const selectRow = `SELECT id, revision, state, checksum, ` + pg.IsSynchronous + ` FROM carts WHERE id = $1
	UNION ALL SELECT id, CAST(0 AS BIGINT), delta, checksum, ` + pg.IsSynchronous + ` FROM fragments WHERE id = $1`

// row holds the stored snapshot and fragments of one cart.
type row struct {
	revision  int64       // 0 if there is no snapshot
	checksum  int64       // the snapshot's stored checksum
	state     *crdt.State // nil if the snapshot is missing or unreadable
	err       error       // set if the snapshot is damaged or newer
	fragments []fragment
	omitted   bool // selectShared left out some of the data, so the row must be read again
}

// fragment is a stored delta that has not been joined into the snapshot.
type fragment struct {
	checksum int64       // also part of the primary key
	delta    *crdt.Delta // nil if unreadable
	err      error       // set if the fragment is damaged or newer
}

// rowsOf runs readRows on a reader connection.
func (s *Store) rowsOf(ctx context.Context, ids ...rules.ID) (rows map[rules.ID]row, err error) {
	err = s.read(ctx, func(ctx context.Context, c querier) (err error) {
		rows, err = s.readRows(ctx, c, bytesOf(ids))
		return err
	})
	return rows, err
}

func bytesOf(ids []rules.ID) [][]byte {
	all := make([][]byte, len(ids))
	for i := range ids {
		all[i] = ids[i][:]
	}
	return all
}

// readRows reads the snapshots and fragments of the given carts. Carts with neither are absent from the result.
func (s *Store) readRows(ctx context.Context, c querier, ids [][]byte) (map[rules.ID]row, error) {
	return s.queryRows(ctx, c, len(ids), selectRows, ids)
}

// queryRows is scanRows on the primary, whose synchronous setting it records.
func (s *Store) queryRows(ctx context.Context, c querier, carts int, statement string, arg any) (map[rules.ID]row, error) {
	all, synchronous, err := scanRows(ctx, c, carts, statement, arg)
	if len(all) > 0 {
		s.synchronous.Store(synchronous)
	}
	return all, err
}

// scanRows runs a statement that has the columns of selectRows, for the given number of carts. synchronous is known only if there
// are rows.
func scanRows(ctx context.Context, c querier, carts int, statement string, arg any) (all map[rules.ID]row, synchronous bool, _ error) {
	rows, err := c.Query(ctx, statement, arg)
	if err != nil {
		return nil, false, err
	}
	defer rows.Close()
	all = make(map[rules.ID]row, carts)
	for rows.Next() {
		var idBytes, encoded []byte
		var revision, checksum int64
		if err := rows.Scan(&idBytes, &revision, &encoded, &checksum, &synchronous); err != nil {
			return nil, false, err
		}
		var id rules.ID
		copy(id[:], idBytes)
		r := all[id]
		switch {
		case encoded == nil:
			r.omitted = true
		case revision == 0:
			f := fragment{checksum: checksum}
			f.delta, f.err = stored.Decode(id, "fragment", encoded, checksum, crdt.DecodeDelta)
			r.fragments = append(r.fragments, f)
		default:
			r.revision, r.checksum = revision, checksum
			r.state, r.err = stored.Decode(id, "snapshot", encoded, checksum, crdt.DecodeState)
		}
		all[id] = r
	}
	return all, synchronous, rows.Err()
}

// newer returns the error of the first snapshot or fragment that a later release wrote, or nil if there is none.
func (r row) newer() error {
	if errors.Is(r.err, store.ErrNewer) {
		return r.err
	}
	for _, f := range r.fragments {
		if errors.Is(f.err, store.ErrNewer) {
			return f.err
		}
	}
	return nil
}

// load joins the snapshot with all applicable fragments. It also returns the number of fragments whose base is missing.
// If any part is unreadable, it returns that part's error.
func (r row) load(id rules.ID) (state *crdt.State, gapCount int, err error) {
	if r.err != nil {
		return nil, 0, r.err
	}
	deltas := make([]*crdt.Delta, 0, len(r.fragments))
	for _, f := range r.fragments {
		if f.err != nil {
			return nil, 0, f.err
		}
		deltas = append(deltas, f.delta)
	}
	state, gaps := stored.Apply(r.state, deltas)
	switch {
	case state != nil: // the missing changes may still arrive, or may have been lost unacknowledged with their author
		return state, len(gaps), nil
	case len(gaps) > 0:
		incomplete := store.IncompleteError{Lifetime: stored.LifetimeOf(gaps)}
		return nil, 0, fmt.Errorf("%w: %v: %d fragments depend on missing changes", incomplete, id, len(gaps))
	}
	return nil, 0, rules.ErrNotFound
}

// maxCachedRows is the capacity of one generation of a rowCache.
const maxCachedRows = 1 << 14

// cachedRow describes a row as this process last wrote it.
type cachedRow struct {
	tag  int64
	vv   crdt.VV
	kind rules.Kind
}

// tagOf returns the compare-and-set tag of a row: its revision XOR its checksum. The tag distinguishes the row from its
// earlier versions, and from other writers' updates of those versions.
func tagOf(revision, checksum int64) int64 { return revision ^ checksum }

// rowCache is a two-generation cache of recently written rows. Once full, it holds between maxCachedRows and twice as
// many. The zero value is ready to use.
type rowCache struct {
	young, old map[rules.ID]cachedRow
}

func (m *rowCache) get(id rules.ID) (cachedRow, bool) {
	k, ok := m.young[id]
	if !ok {
		k, ok = m.old[id]
	}
	return k, ok
}

func (m *rowCache) put(id rules.ID, k cachedRow) {
	if m.young == nil || len(m.young) >= maxCachedRows {
		m.old, m.young = m.young, make(map[rules.ID]cachedRow)
	}
	m.young[id] = k
}

func (m *rowCache) forget(id rules.ID) {
	delete(m.young, id)
	delete(m.old, id)
}

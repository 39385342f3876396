package postgres

import (
	"context"
	"errors"
	"fmt"

	"cartd/cart"
	"cartd/cart/internal/stored"
	"cartd/crdt"
)

// selectRows reads snapshots and fragments in one statement and so from one point in time: a
// fragment that moves into a snapshot meanwhile is seen in one of them.
const selectRows = `SELECT id, revision, state, checksum, ` + isSynchronous + ` FROM carts WHERE id = ANY($1)
	UNION ALL SELECT id, CAST(0 AS BIGINT), delta, checksum, ` + isSynchronous + ` FROM fragments WHERE id = ANY($1)`

// row is what the database has of a cart.
type row struct {
	revision  int64       // 0 where there is no snapshot
	checksum  int64       // that is stored beside the snapshot
	state     *crdt.State // nil where there is no snapshot, or none that can be read
	err       error       // why it cannot: it is damaged, or newer
	fragments []fragment
}

// fragment is a delta that is not in the snapshot.
type fragment struct {
	checksum int64       // also its name
	delta    *crdt.Delta // nil where it cannot be read
	err      error       // why
}

// rowsOf is readRows on a connection for loads.
func (s *Store) rowsOf(ctx context.Context, ids ...cart.ID) (rows map[cart.ID]row, err error) {
	err = s.read(ctx, func(ctx context.Context, c querier) (err error) {
		rows, err = s.readRows(ctx, c, bytesOf(ids))
		return err
	})
	return rows, err
}

func bytesOf(ids []cart.ID) [][]byte {
	all := make([][]byte, len(ids))
	for i := range ids {
		all[i] = ids[i][:]
	}
	return all
}

// readRows reads what the database has of the given carts. Carts that it has nothing of are not in
// the result.
func (s *Store) readRows(ctx context.Context, c querier, ids [][]byte) (map[cart.ID]row, error) {
	rows, err := c.Query(ctx, selectRows, ids)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	all := make(map[cart.ID]row, len(ids))
	for rows.Next() {
		var idBytes, encoded []byte
		var revision, checksum int64
		var synchronous bool
		if err := rows.Scan(&idBytes, &revision, &encoded, &checksum, &synchronous); err != nil {
			return nil, err
		}
		s.writers.synchronous.Store(synchronous)
		var id cart.ID
		copy(id[:], idBytes)
		r := all[id]
		if revision == 0 {
			f := fragment{checksum: checksum}
			f.delta, f.err = stored.Decode(id, "fragment", encoded, checksum, crdt.DecodeDelta)
			r.fragments = append(r.fragments, f)
		} else {
			r.revision, r.checksum = revision, checksum
			r.state, r.err = stored.Decode(id, "snapshot", encoded, checksum, crdt.DecodeState)
		}
		all[id] = r
	}
	return all, rows.Err()
}

// newer returns the error of the first part of a cart that is newer, or nil.
func (r row) newer() error {
	if errors.Is(r.err, cart.ErrNewer) {
		return r.err
	}
	for _, f := range r.fragments {
		if errors.Is(f.err, cart.ErrNewer) {
			return f.err
		}
	}
	return nil
}

// load returns the join of what the database has of a cart, as far as it can be joined, and how many
// fragments cannot be, or the error of the first part that cannot be read.
func (r row) load(id cart.ID) (state *crdt.State, gapCount int, err error) {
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
	case state != nil: // what the others build on may come, or may have died unacknowledged with its author
		return state, len(gaps), nil
	case len(gaps) > 0:
		return nil, 0, fmt.Errorf("%w: %v: %d fragments depend on missing changes", cart.ErrIncomplete, id, len(gaps))
	}
	return nil, 0, cart.ErrNotFound
}

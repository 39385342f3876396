package sqlite

import (
	"context"
	"database/sql"
	"errors"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/crdt"
)

const selectRow = "SELECT revision, state, checksum, expires_hour FROM carts WHERE id = ?"

// row is the stored snapshot of a cart.
type row struct {
	revision int64       // 0 if the row is missing or SQLite cannot read it
	hour     int64       // expiry in hours since the Unix epoch, or 0
	state    *crdt.State // nil if the row is missing, damaged or newer
}

// readRow reads a cart's snapshot. It returns the zero row if there is none. If the snapshot is damaged or newer, it
// returns the readable columns and an error.
func readRow(ctx context.Context, stmt *sql.Stmt, id rules.ID) (r row, err error) {
	var encoded []byte
	var checksum int64
	var hour sql.NullInt64
	err = stmt.QueryRowContext(ctx, id[:]).Scan(&r.revision, &encoded, &checksum, &hour)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return row{}, nil
	case isCorrupt(err):
		return row{}, damaged(id, "cannot read its row: %w", err)
	case err != nil:
		return row{}, err
	}
	r.hour = hour.Int64
	r.state, err = stored.Decode(id, "snapshot", encoded, checksum, crdt.DecodeState)
	return r, err
}

// expiry returns the expires_at and expires_hour columns for a state. Both are null if the cart never expires.
func expiry(s *crdt.State) (at, hour sql.NullInt64) {
	ms, expires := stored.Expiry(s)
	return sql.NullInt64{Int64: ms, Valid: expires}, sql.NullInt64{Int64: ms / stored.MillisecondsPerHour, Valid: expires}
}

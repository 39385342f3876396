package postgres

import (
	"context"
	"fmt"

	"github.com/cespare/xxhash/v2"
	"github.com/jackc/pgx/v5"

	"cartd/cart/store"
)

const (
	// serverRun changes when the server is restarted or replaced, and when the carts table is recreated or truncated.
	serverRun = `(` + serverStart + ` # (coalesce(pg_relation_filenode('carts')::BIGINT, 0) << 31))`

	// In these statements, $1 is the hash of the name, and $2 the expected serverRun.
	isBookmark     = `id = ` + bookmarkID + ` AND checksum = $1`
	isSameRun      = serverRun + ` = $2`
	selectBookmark = `SELECT (SELECT delta FROM fragments WHERE ` + isBookmark + `), ` + serverRun
	updateBookmark = `UPDATE fragments SET delta = $4 WHERE ` + isBookmark + ` AND ` + isSameRun + ` AND delta = $3`
	deleteBookmark = `DELETE FROM fragments WHERE ` + isBookmark + ` AND ` + isSameRun + ` AND delta = $3`
	lacksBookmark  = `SELECT WHERE NOT EXISTS (SELECT FROM fragments WHERE ` + isBookmark + `) AND ` + isSameRun
	// insertBookmark names the key for the same reason as swapNote.
	insertBookmark = `INSERT INTO fragments (id, checksum, delta) SELECT ` + bookmarkID + `, $1::BIGINT, $3::BYTEA
		WHERE ` + isSameRun + ` ON CONFLICT (id, checksum) DO NOTHING`
)

func bookmarkKey(name string) int64 { return int64(xxhash.Sum64String(name)) }

// Bookmark implements [store.Bookmarker].
func (s *Store) Bookmark(ctx context.Context, name string) (store.Bookmark, error) {
	b := store.Bookmark{Name: name}
	err := s.read(ctx, func(ctx context.Context, c querier) error {
		rows, err := c.Query(ctx, selectBookmark, bookmarkKey(name))
		if err == nil {
			_, err = pgx.ForEachRow(rows, []any{&b.Value, &b.Server}, func() error { return nil })
		}
		return err
	})
	if err != nil {
		return store.Bookmark{}, fmt.Errorf("postgres: read the bookmark %q: %w", name, err)
	}
	return b, nil
}

// SwapBookmark implements [store.Bookmarker]. After a broken connection, it may report false although it has swapped.
func (s *Store) SwapBookmark(ctx context.Context, old store.Bookmark, value []byte) (next store.Bookmark, swapped bool, err error) {
	statement, args := lacksBookmark, []any{bookmarkKey(old.Name), old.Server}
	switch {
	case old.Value != nil && value != nil:
		statement, args = updateBookmark, append(args, old.Value, value)
	case old.Value != nil:
		statement, args = deleteBookmark, append(args, old.Value)
	case value != nil:
		statement, args = insertBookmark, append(args, value)
	}
	rows, err := s.execute(ctx, statement, args...)
	if err != nil {
		return old, false, fmt.Errorf("postgres: write the bookmark %q: %w", old.Name, err)
	}
	if rows == 0 {
		return old, false, nil
	}
	return store.Bookmark{Name: old.Name, Value: value, Server: old.Server}, true, nil
}

package sqlite

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"

	"cartd/cart/store"
)

// The table is created on first use and not by a migration, because 0.11.0 rejects an unknown schema version.
const (
	createBookmarks = "CREATE TABLE IF NOT EXISTS bookmarks (name TEXT PRIMARY KEY, value BLOB NOT NULL)"
	putBookmark     = "INSERT OR REPLACE INTO bookmarks (name, value) VALUES (?, ?)"
	deleteBookmark  = "DELETE FROM bookmarks WHERE name = ?"
)

// Bookmark implements [store.Bookmarker].
func (s *Store) Bookmark(ctx context.Context, name string) (store.Bookmark, error) {
	b := store.Bookmark{Name: name}
	err := s.readers.QueryRowContext(ctx, "SELECT 1 FROM sqlite_schema WHERE name = 'bookmarks'").Scan(new(int))
	if err == nil {
		err = s.readers.QueryRowContext(ctx, "SELECT value FROM bookmarks WHERE name = ?", name).Scan(&b.Value)
	}
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return b, fmt.Errorf("sqlite: read the bookmark %q: %w", name, err)
	}
	return b, nil
}

// SwapBookmark implements [store.Bookmarker]. It waits for a running snapshot round.
func (s *Store) SwapBookmark(ctx context.Context, old store.Bookmark, value []byte) (next store.Bookmark, swapped bool, err error) {
	ctx = context.WithoutCancel(ctx) // an interrupted write would count as a failure of the store
	err = s.whileOpen(ctx, func() error {
		stored, err := s.Bookmark(ctx, old.Name)
		if err != nil || !bytes.Equal(stored.Value, old.Value) || (stored.Value == nil) != (old.Value == nil) {
			return err
		}
		return s.transactLocked("saving a bookmark", func() error {
			_, err := s.writer.conn.ExecContext(ctx, createBookmarks)
			switch {
			case err != nil:
			case value == nil:
				_, err = s.writer.conn.ExecContext(ctx, deleteBookmark, old.Name)
			default:
				_, err = s.writer.conn.ExecContext(ctx, putBookmark, old.Name, value)
			}
			return err
		}, func() { swapped = true })
	})
	if !swapped {
		return old, false, err
	}
	return store.Bookmark{Name: old.Name, Value: value}, true, nil
}

package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// HasCartTables reports whether the database at a URL has the tables of a Store. It changes nothing.
func HasCartTables(ctx context.Context, url string) (found bool, err error) {
	db, err := NewSidecar(url, Options{ReadOnly: true})
	if err != nil {
		return false, err
	}
	defer db.Close()
	err = db.Transact(ctx, "", func(b *pgx.Batch) {
		b.Queue("SELECT to_regclass('carts') IS NOT NULL AND to_regclass('fragments') IS NOT NULL").
			QueryRow(func(row pgx.Row) error { return row.Scan(&found) })
	})
	return found, err
}

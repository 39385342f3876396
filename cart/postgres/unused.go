package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"cartd/internal/base/pg"
)

// Unused reports whether the database at a URL has no cart, and no record of a restore, an acceptance or a loss of its carts.
// It changes nothing, and the database need not have any tables.
func Unused(ctx context.Context, url string) (bool, error) {
	hasTables, err := HasCartTables(ctx, url)
	if err != nil {
		return false, err
	}
	if !hasTables {
		return true, nil
	}

	db, err := pg.Open(url, pg.DBOptions{ReadOnly: true})
	if err != nil {
		return false, err
	}
	defer db.Close()

	var used bool
	query := fmt.Sprintf("SELECT EXISTS (SELECT 1 FROM carts) OR EXISTS (SELECT 1 FROM fragments WHERE id <> '' OR checksum = %d)", emptiedNote)
	err = db.Transact(ctx, "", func(b *pgx.Batch) {
		b.Queue(query).QueryRow(func(row pgx.Row) error { return row.Scan(&used) })
	})
	return err == nil && !used, err
}

package main

import (
	"context"
	_ "embed"
	"errors"
	"log"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"cartd/api/client"
	"cartd/api/shop"
)

//go:embed warehouse.sql
var schema string

// runWarehouse keeps a copy of all carts in a database. It returns only after an error that an operator must fix.
func runWarehouse(ctx context.Context, backEnd *client.BackEnd, url string) error {
	if url == "" {
		return errors.New("set WAREHOUSE_DATABASE to the URL of a PostgreSQL database")
	}
	db, err := pgxpool.New(ctx, url)
	if err != nil {
		return err
	}
	defer db.Close()
	if _, err := db.Exec(ctx, schema); err != nil {
		return err
	}

	for {
		more, err := copyPage(ctx, backEnd, db)
		if shop.Rejection(err) != nil {
			return err
		}
		if err != nil {
			log.Print(err)
		}
		if !more {
			time.Sleep(time.Second)
		}
	}
}

// copyPage applies the feed's next page, and stores its cursor in the same transaction.
func copyPage(ctx context.Context, backEnd *client.BackEnd, db *pgxpool.Pool) (more bool, err error) {
	// The feed reports no expiry, and an erasure does not name the carts that cartd has already deleted.
	if _, err := db.Exec(ctx, "DELETE FROM copied_carts WHERE expires_at < now()"); err != nil {
		return false, err
	}

	err = pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		var cursor string
		if err := tx.QueryRow(ctx, "SELECT next_cursor FROM feed FOR UPDATE").Scan(&cursor); err != nil { // other consumers wait
			return err
		}
		page, err := backEnd.ListChanges(ctx, cursor)
		if err != nil {
			return err
		}
		if len(page.Unreadable) > 0 {
			log.Printf("cartd cannot read these carts, so their copies may be out of date: %v", page.Unreadable)
		}

		more = page.More
		return tx.SendBatch(ctx, statementsFor(page, cursor)).Close()
	})
	return more && err == nil, err
}

const replaceCopies = `INSERT INTO copied_carts
	SELECT cart->>'id', (cart->>'expires_at')::timestamptz, false, cart FROM jsonb_array_elements($1) AS cart
	ON CONFLICT (id) DO UPDATE SET expires_at = excluded.expires_at, stale = false, cart = excluded.cart`

func statementsFor(page *client.ChangeList, cursor string) *pgx.Batch {
	b := new(pgx.Batch)
	if page.Restarted || cursor == "" {
		b.Queue("UPDATE copied_carts SET stale = true")
	}

	b.Queue(replaceCopies, page.Carts)
	b.Queue("DELETE FROM copied_carts WHERE id = ANY($1)", page.Erased)
	b.Queue("UPDATE copied_carts SET stale = false WHERE id = ANY($1)", page.Unreadable)

	if page.PassEnded {
		b.Queue("DELETE FROM copied_carts WHERE stale")
	}
	b.Queue("UPDATE feed SET next_cursor = $1", page.NextCursor)
	return b
}

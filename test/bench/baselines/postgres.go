package main

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// schema indexes no column that changes and leaves free space in each page, so that updates are heap-only (HOT).
const schema = `
CREATE TABLE IF NOT EXISTS carts (
	id         text COLLATE "C" PRIMARY KEY,
	currency   text NOT NULL,
	expires_at timestamptz NOT NULL
) WITH (fillfactor = 70);
CREATE TABLE IF NOT EXISTS lines (
	cart_id  text COLLATE "C" REFERENCES carts ON DELETE CASCADE,
	sku      text COLLATE "C",
	quantity bigint NOT NULL,
	title    text,
	price    bigint,
	PRIMARY KEY (cart_id, sku)
) WITH (fillfactor = 70)`

const (
	insertCart = `INSERT INTO carts VALUES ($1, $2, now() + $3::interval)`
	upsertLine = `
WITH cart AS (UPDATE carts SET expires_at = now() + $2::interval WHERE id = $1 AND expires_at > now() RETURNING id)
INSERT INTO lines SELECT id, $3, $4, $5, $6 FROM cart
ON CONFLICT (cart_id, sku) DO UPDATE SET
	quantity = lines.quantity + excluded.quantity,
	title = coalesce(excluded.title, lines.title),
	price = coalesce(excluded.price, lines.price)`
	selectCart = `
SELECT currency, coalesce(sku, ''), coalesce(quantity, 0), title, price
FROM carts LEFT JOIN lines ON cart_id = id WHERE id = $1 AND expires_at > now()`
)

// postgresStore keeps one row per cart and one per line. pgx prepares each statement once per pooled connection.
type postgresStore struct{ pool *pgxpool.Pool }

// openPostgres connects to a database and creates the tables if they are missing.
func openPostgres(ctx context.Context, url string) (store, error) {
	pool, err := pgxpool.New(ctx, url)
	if err != nil {
		return nil, err
	}
	_, err = pool.Exec(ctx, schema)
	return postgresStore{pool}, err
}

func (s postgresStore) create(ctx context.Context, c cart) (cart, error) {
	var b pgx.Batch
	b.Queue(insertCart, c.ID, c.Currency, lifetime)
	for _, l := range c.Lines {
		queueUpsert(&b, c.ID, l)
	}
	return s.readAfter(ctx, c.ID, &b)
}

func (s postgresStore) read(ctx context.Context, id string) (cart, error) {
	return s.readAfter(ctx, id, new(pgx.Batch))
}

func (s postgresStore) add(ctx context.Context, id string, l line) (cart, error) {
	var b pgx.Batch
	queueUpsert(&b, id, l)
	return s.readAfter(ctx, id, &b)
}

func queueUpsert(b *pgx.Batch, id string, l line) {
	var price *int64
	if l.UnitPrice != nil {
		price = &l.UnitPrice.Amount
	}
	b.Queue(upsertLine, id, lifetime, l.SKU, l.Quantity, l.Title, price)
}

// readAfter sends the batch b, followed by a read of the cart, as one pipeline. A pipeline is a single transaction.
func (s postgresStore) readAfter(ctx context.Context, id string, b *pgx.Batch) (cart, error) {
	c := cart{ID: id, Lines: make([]line, 0, 8)}
	b.Queue(selectCart, id).Query(func(rows pgx.Rows) error {
		var l line
		var price *int64
		_, err := pgx.ForEachRow(rows, []any{&c.Currency, &l.SKU, &l.Quantity, &l.Title, &price}, func() error {
			l.UnitPrice = nil
			if price != nil {
				l.UnitPrice = &money{Amount: *price}
			}
			if l.SKU != "" { // an empty cart yields one row without a SKU
				c.Lines = append(c.Lines, l)
			}
			return nil
		})
		return err
	})
	err := s.pool.SendBatch(ctx, b).Close()
	return c, err
}

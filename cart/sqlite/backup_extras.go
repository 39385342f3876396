package sqlite

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"

	"cartd/cart/rules"
)

// Extras is additional data for a backup. It goes into tables that a store ignores.
type Extras struct {
	CustomerKey []byte                  // may be nil
	Add         func(file string) error // adds further tables to the copy; may be nil
	// See, if not nil, is called for each cart while the copy is verified. The state may lack the cart's latest
	// changes.
	See func(rules.ID, *rules.State)
}

func (x Extras) addTo(ctx context.Context, file string) error {
	if x.Add != nil {
		if err := x.Add(file); err != nil {
			return err
		}
	}
	if x.CustomerKey == nil {
		return nil
	}
	return withUnsyncedDB(file, func(db *sql.DB) error {
		_, err := db.ExecContext(ctx, "DROP TABLE IF EXISTS customer_key; CREATE TABLE customer_key AS SELECT ? AS secret", x.CustomerKey)
		return err
	})
}

// withUnsyncedDB opens file for writing, without syncs or an on-disk journal, and calls f with it. It is for copies
// that are not in use yet.
func withUnsyncedDB(file string, f func(*sql.DB) error) error {
	name, err := fileURI(file, url.Values{"_pragma": {"journal_mode(memory)", "synchronous(off)"}})
	if err != nil {
		return err
	}
	return withDB(name, f)
}

// BackedUpCustomerKey returns the customer key in a backup, or nil if the backup has none.
func BackedUpCustomerKey(ctx context.Context, file string) (key []byte, err error) {
	err = withImmutableDB(file, func(db *sql.DB) error {
		var there bool
		if err := db.QueryRowContext(ctx, "SELECT count(*) FROM sqlite_master WHERE name = 'customer_key'").Scan(&there); err != nil || !there {
			return err
		}
		return db.QueryRowContext(ctx, "SELECT secret FROM customer_key").Scan(&key)
	})
	if err != nil {
		return nil, fmt.Errorf("sqlite: read the customer key from %s: %w", file, err)
	}
	return key, nil
}

package sqlite

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"

	"cartd/cart"
)

// Extras is what goes into a backup beside the carts, in tables that a store does not look at.
type Extras struct {
	CustomerKey []byte                  // nil: none
	Add         func(file string) error // adds tables of its own to the copy; or nil
	// See is shown the carts of the copy as they are checked, without their latest changes. It may be nil.
	See func(cart.ID, *cart.State)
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

// completing calls f with a copy that nobody uses yet.
func withUnsyncedDB(file string, f func(*sql.DB) error) error {
	name, err := fileURI(file, url.Values{"_pragma": {"journal_mode(memory)", "synchronous(off)"}})
	if err != nil {
		return err
	}
	return withDB(name, f)
}

// BackedUpCustomerKey returns the customer key of a backup, or nil where it has none.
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

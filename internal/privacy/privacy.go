// Package privacy declares what the stores, the ledger and the services share to find, export and erase a person's data.
package privacy

import (
	"context"
	"errors"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// Merge records that a customer id was merged into another.
type Merge struct {
	ID         rules.ID // random; erasing it from the ledger like a cart deletes the record
	From, Into string
	At         time.Time
}

// ErrNoMerges is returned by a ledger that is not set up to record merges.
var ErrNoMerges = errors.New("the ledger has no table for merges of customers; run cartd migrate as the owner of its tables")

// Reminder is a cart.abandoned event that has not been delivered.
type Reminder struct {
	ID   string
	Cart rules.ID
	Data []byte // the cart as JSON
}

// Ledger is the part of a checkout ledger that links data to a person.
type Ledger interface {
	// RecordMerge records a merge of customers, or renews the latest one of from. It may return [ErrNoMerges].
	RecordMerge(ctx context.Context, from, into string, now time.Time) error

	// Merges returns the merges from and into a customer, oldest first.
	Merges(ctx context.Context, customer string) ([]Merge, error)

	// Reminders returns the reminders that have an email address and no customer, oldest first.
	Reminders(ctx context.Context, email string) ([]Reminder, error)
}

// Checkouts is the part of the checkout service that exports and erasures need.
type Checkouts interface {
	// RecordMerge makes the exports and erasures of the customer into cover the customer from. While the ledger is
	// unavailable, it retries in the background.
	RecordMerge(ctx context.Context, from, into string)

	// CartsToExport returns the carts of a customer and of the ids that were merged into that customer.
	CartsToExport(ctx context.Context, customer string) ([]store.Listed, error)

	// Reminders is like [Ledger.Reminders].
	Reminders(ctx context.Context, email string) ([]Reminder, error)

	// EraseReminders deletes the reminders of a guest cart.
	EraseReminders(ctx context.Context, cart rules.ID) error

	// EraseOptions removes the line options of a checkout, unless it can still be completed.
	EraseOptions(ctx context.Context, checkout [16]byte) error

	// EraseCart removes the personal data of an erased guest cart from the ledger, without waiting for a payment.
	EraseCart(ctx context.Context, cart rules.ID) error
}

package checkout

import (
	"context"
	"errors"
	"time"

	"cartd/cart/privacy"
	"cartd/cart/rules"
)

// Owners is the part of a [Ledger] that links data to a person, so that exports and erasures find it.
type Owners interface {
	// Known returns the subset of carts that have a checkout or an outbox event and are not erased.
	Known(ctx context.Context, carts []rules.ID) ([]rules.ID, error)

	// Attribute assigns the checkouts and events of guest carts to a customer. It skips erased carts and checkouts, and rows
	// that already have a customer.
	Attribute(ctx context.Context, customer string, guests []rules.ID) error

	// RecordMerge records a merge of customers, or renews the latest one of from. It may return [ErrNoMerges].
	RecordMerge(ctx context.Context, from, into string, now time.Time) error

	// Merges returns the merges from and into a customer, oldest first.
	Merges(ctx context.Context, customer string) ([]privacy.Merge, error)

	// Reminders returns the reminders that have an email address and no customer, oldest first.
	Reminders(ctx context.Context, email string) ([]privacy.Reminder, error)

	// ReminderBody returns a reminder's copy of its cart as JSON. It returns nil if the reminder no longer exists, or now has
	// a customer.
	ReminderBody(ctx context.Context, id string) ([]byte, error)
}

// Erasures is the part of a [Ledger] that removes personal data.
type Erasures interface {
	// Erase removes the personal data of the given carts and, if customer is not empty, of that customer. Their
	// checkouts lose Customer, Personal and the digest, and their abandoned-cart events are deleted. A customer's
	// uncompleted checkouts are deleted with their events; those of a deleted guest cart can still be completed. The
	// cart ids are kept, because a disconnected region may still have the carts. Live watches become due.
	Erase(ctx context.Context, customer string, carts []rules.ID, now time.Time) error

	// EraseGuests erases guest carts that were merged into an erased customer's cart. Unlike Erase, it also deletes
	// their uncompleted checkouts.
	EraseGuests(ctx context.Context, carts []rules.ID, now time.Time) error

	// EraseDeleted is like Erase without a customer, but defers the erasure of a guest cart while one of its checkouts is open,
	// or has a pending payment or an undelivered checkout.completed event. It returns those carts. They can open no checkout and
	// are not reported as abandoned. A later call completes their erasure, as does [Upkeep.Purge].
	EraseDeleted(ctx context.Context, carts []rules.ID, now time.Time) (deferred []rules.ID, err error)

	// CancelUnpaid is like [Payments.CancelUnlessPending] for several checkouts. It returns the heads of those that exist.
	CancelUnpaid(ctx context.Context, ids []ID, now time.Time) ([]Head, error)

	// EraseCheckouts makes checkouts lose Customer, Personal and the digest. Their carts can still open others.
	EraseCheckouts(ctx context.Context, ids []ID, now time.Time) error

	// EraseOptions replaces the Goods of checkouts with those of rows, for which [Row.OptionsErased] is true.
	EraseOptions(ctx context.Context, rows ...Row) error

	// EraseAbandoned deletes the abandoned-cart events of a cart that have no customer, and reports whether there were
	// any.
	EraseAbandoned(ctx context.Context, cart rules.ID) (bool, error)

	// AnyErased reports whether one of the carts has been erased.
	AnyErased(ctx context.Context, carts []rules.ID) (bool, error)
}

// ErrErased is returned by [Sales.Insert] for a cart that was erased.
var ErrErased = errors.New("checkout: the cart was erased")

// ErrNoMerges is returned by a ledger that is not set up to record merges.
var ErrNoMerges = errors.New("the ledger has no table for merges of customers; run cartd migrate as the owner of its tables")

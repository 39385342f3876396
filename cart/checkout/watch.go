package checkout

import (
	"errors"
	"strconv"
	"time"
)

// The bounds of the interval between scheduled checks. Within them, the interval is the time since the attempt started,
// expired or ended, whichever was last.
const (
	MinWatchInterval = 15 * time.Second
	MaxWatchInterval = 10 * time.Minute
)

// SlowPayment is how long after its checkout's expiry an attempt stays pending if its payment has been processing.
const SlowPayment = 30 * 24 * time.Hour

// RefundReviewPeriod is how long a withheld refund is reported to staff. Its watch then ends, because a payment whose order was
// delivered stays paid forever.
const RefundReviewPeriod = 30 * 24 * time.Hour

// ErrRefundOwed is returned by a ledger for a sale whose payment the nodes have begun to refund.
var ErrRefundOwed = errors.New("the payment is being refunded")

// ErrNoWatchTable is returned by a ledger that is not set up to store watches.
var ErrNoWatchTable = errors.New("the ledger has no table for watches")

// A watch marks a payment attempt that a node started through the shop's payment endpoint, and schedules its checks.
// Package payment has the rules.

// Watch is the part of a watch that is read with its checkout. Its JSON form is stored in sales files.
type Watch struct {
	Attempt   int       `json:"attempt"`
	StartedAt time.Time `json:"started_at"`
	Reference string    `json:"reference"` // empty until the endpoint has created the payment
	Live      bool      `json:"live"`      // checks are scheduled

	Processing bool `json:"processing,omitempty"` // the endpoint has answered "processing" at least once
	RefundOwed bool `json:"-"`                    // the nodes are refunding the payment
	Refunding  bool `json:"-"`                    // the provider is processing that refund

	// FieldsHash identifies the shopper's form fields. It is personal data, so neither a sales file nor a join copies it.
	FieldsHash string `json:"-"`
}

// WatchLease is a watch that one node has taken for a scheduled check.
type WatchLease struct {
	Watch
	Checkout ID
	Until    time.Time // when the watch is due again
	// QuietSince is when a node last had reason to expect a change of the payment. It is zero until a node has seen that the
	// attempt has ended.
	QuietSince time.Time
}

// Refund describes a payment that took money but bought nothing.
type Refund struct {
	Checkout  ID
	Attempt   int
	Reference string
	Since     time.Time // when a node first found the payment
	// Withheld means that no node refunds the payment, because it may have paid for an order that the ledger does not show.
	Withheld bool
	// Processing means that the provider has accepted the refund, and has not finished it.
	Processing bool
}

// WatchStats counts a ledger's watches.
type WatchStats struct {
	Live         int64
	Refunds      int64     // refunds that the nodes owe
	OldestRefund time.Time // when the oldest of them was found
	Withheld     int64     // refunds that are left to staff

	ProcessingRefunds int64     // owed refunds that the provider has accepted
	OldestUnaccepted  time.Time // when the oldest of the other owed refunds was found
}

// PaymentKey returns the idempotency key of any payment attempt. Providers remember it, so its form must never change.
func PaymentKey(checkout string, attempt int) string {
	return "cartd_" + checkout + "_" + strconv.Itoa(attempt)
}

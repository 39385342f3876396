// Package privacy decides whose data a cart or checkout is, and declares what the stores, the ledger and the services share to
// find, export and erase that data.
//
// The services load a history, ask it, and act. [GuestHistory] decides for an email address, and [CustomerHistory] for a
// customer id. Both are pure. If the [Owner] is uncertain, an export reveals nothing, an erasure destroys nothing, and both
// report the id, so that staff can decide.
package privacy

import (
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// Merge records that a customer id was merged into another.
type Merge struct {
	ID         rules.ID // random; erasing it from the ledger like a cart deletes the record
	From, Into string
	At         time.Time

	// A merge that waits for the ledger has the markers that the next erasures of its ids will write. They are zero if unknown.
	FromMarker, IntoMarker rules.ID `json:",omitzero"`
}

// Reminder is a cart.abandoned event that has not been delivered, without its copy of the cart.
type Reminder struct {
	ID        string
	Cart      rules.ID
	UpdatedAt time.Time // the cart's last write according to that copy, or zero
}

// IDs names carts and checkouts.
type IDs struct{ Carts, Checkouts []rules.ID }

// Empty reports whether there are no ids.
func (ids IDs) Empty() bool { return len(ids.Carts)+len(ids.Checkouts) == 0 }

// Erasure is the result of erasing a person.
type Erasure struct {
	Reached   store.Reached
	Affected  IDs // may have duplicates; set even if the erasure fails, because some may be erased
	Uncertain IDs // left unchanged
	Options   Options
}

// OptionsPolicy says which checkouts lose their line options in an erasure. Options can be personal, such as an engraving,
// but an order cannot be fulfilled without them.
type OptionsPolicy uint8

// The policies. A checkout is closed once it can no longer be completed.
const (
	EraseUnneededOptions OptionsPolicy = iota // closed checkouts, unless their checkout.completed event is undelivered
	EraseClosedOptions                        // all closed checkouts
	KeepOptions                               // none
)

// Options is the effect of an erasure on line options.
type Options struct {
	Erased int // the number of checkouts that lost them

	// Kept are the checkouts whose orders may still need them. It is empty with [KeepOptions]. These checkouts no longer name
	// the person, so another erasure would not find them.
	Kept []rules.ID
}

package history

import "time"

// History is why a cart is as it is.
type History struct {
	CartID string `json:"cart_id"`
	// Earlier is how many events came before those that are told of. What they did is in the quantities all the same.
	Earlier uint64  `json:"earlier"`
	Events  []Event `json:"events"` // in the order in which they were made
	Lines   []Line  `json:"lines"`  // in the order in which they were first added; removed ones, too
	// Receipt is that of the last time that regions changed the cart without knowing of each other, or null.
	Receipt *Receipt `json:"receipt"`
}

// Event is what one command did to one line, or to the cart as a whole. Its name is REPLICA:SEQ; where a command touched
// several lines, the further events are REPLICA:SEQ/1 and so on.
type Event struct {
	ID            string           `json:"id"`
	Node          string           `json:"node"`
	Region        string           `json:"region"`
	At            time.Time        `json:"at"`
	Kind          Kind             `json:"kind"`
	Cause         Cause            `json:"cause,omitempty"`
	LineItemID    *string          `json:"line_item_id"`   // null: the whole cart
	Quantity      int64            `json:"quantity"`       // units that it added, set, or took off
	After         []string         `json:"after"`          // the latest events that its author had seen
	Cancels       []string         `json:"cancels"`        // the events whose units it took out
	CancelledBy   []string         `json:"cancelled_by"`   // the events that took out its units
	AliasOf       *string          `json:"alias_of"`       // the first event under the same Idempotency-Key
	Counts        bool             `json:"counts"`         // whether the cart is as it is because of it
	QuantityAfter int64            `json:"quantity_after"` // of the line, with this event and all before it merged
	Seen          map[string]int64 `json:"seen"`           // by region: milliseconds after At when it first had the event
}

// Kind is what an event does.
type Kind string

// The kinds of events.
const (
	Create    Kind = "create"
	Add       Kind = "add"
	Set       Kind = "set"
	Decrement Kind = "decrement"
	Remove    Kind = "remove" // of one line, be it by a clear
	Clear     Kind = "clear"  // of several lines
	Retry     Kind = "retry"  // of the event that it is an alias of
	Code      Kind = "code"
	Update    Kind = "update"
	Erase     Kind = "erase"
)

// Line is why a line has the quantity that it has.
type Line struct {
	LineItemID string `json:"line_item_id"`
	SKU        string `json:"sku"`
	Quantity   int64  `json:"quantity"` // 0: it was removed
	Sentence   string `json:"sentence"`
}

package history

import "time"

// History explains a cart's current state.
type History struct {
	CartID string `json:"cart_id"`
	// Earlier is the number of events before those in Events. The quantities still include their effects.
	Earlier uint64  `json:"earlier"`
	Events  []Event `json:"events"` // in creation order
	Lines   []Line  `json:"lines"`  // in the order they were first added, including removed lines
	// Receipt describes the most recent concurrent changes in different regions. It is nil if there were none.
	Receipt *Receipt `json:"receipt"`
	// LastWrite is the latest write in any region that [Recorder.Write] can follow, or nil.
	LastWrite *WriteRef `json:"last_write"`
}

// Event is the effect of one command on one line or on the whole cart. Its ID is REPLICA:SEQ. If a command touched
// several lines, the further events are REPLICA:SEQ/1 and so on.
type Event struct {
	ID            string           `json:"id"`
	Node          string           `json:"node"`
	Region        string           `json:"region"`
	At            time.Time        `json:"at"`
	Kind          Kind             `json:"kind"`
	Cause         Cause            `json:"cause,omitempty"`
	LineItemID    *string          `json:"line_item_id"`   // null if the event concerns the whole cart
	Quantity      int64            `json:"quantity"`       // units added, set or subtracted
	After         []string         `json:"after"`          // the latest events that the author had seen
	Cancels       []string         `json:"cancels"`        // the events whose entries this event canceled
	CancelledBy   []string         `json:"cancelled_by"`   // the events that canceled this event's entry
	AliasOf       *string          `json:"alias_of"`       // the first event with the same Idempotency-Key
	Counts        bool             `json:"counts"`         // whether the event contributes to the current state
	QuantityAfter int64            `json:"quantity_after"` // the line's quantity after joining this event and all earlier ones
	Seen          map[string]int64 `json:"seen"`           // for each region, milliseconds from At until the event arrived
}

// Kind is the type of an event.
type Kind string

// The kinds of events.
const (
	Create    Kind = "create"
	Add       Kind = "add"
	Set       Kind = "set"
	Decrement Kind = "decrement"
	Remove    Kind = "remove" // removes one line, even if the command was a clear
	Clear     Kind = "clear"  // removes several lines
	Retry     Kind = "retry"  // repeats the event named by AliasOf
	Code      Kind = "code"
	Update    Kind = "update"
	Erase     Kind = "erase"
)

// Line gives a line's quantity and a sentence that explains it.
type Line struct {
	LineItemID string `json:"line_item_id"`
	SKU        string `json:"sku"`
	Quantity   int64  `json:"quantity"` // 0 if the line was removed
	Sentence   string `json:"sentence"`
}

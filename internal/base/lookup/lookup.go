// Package lookup defines how a node asks other nodes for a cart that it cannot find in its own store. The cart service decides
// what to ask and what to answer, and package replication carries the messages.
package lookup

// Verdict is a node's answer to a request for a cart. The values are part of the wire format, and must fit in three bits.
type Verdict uint8

// The verdicts.
const (
	// Found means that the reply has the cart's durable state or its tombstone.
	Found Verdict = 1
	// Absent is a definite answer: the node has looked in a complete copy of the carts, and that lacks the cart.
	Absent Verdict = 2
	// NotFound means that the node's copy lacks the cart, but may be incomplete.
	NotFound Verdict = 3
	// NoStore means that the cart is not in memory, and that the node cannot read its store.
	NoStore Verdict = 4
	// Unavailable means that the cart may exist, but that the node cannot provide it.
	Unavailable Verdict = 5
	// AbsentSoFar is like Absent, from a region that is behind a third one.
	AbsentSoFar Verdict = 6
)

// Reply is a verdict with the payload that belongs to it.
type Reply struct {
	Verdict Verdict
	Payload []byte // nil unless the verdict is Found
}

// Reach says which peers of the same region are asked for a cart, and where they look.
type Reach uint8

// The reaches.
const (
	AllPeers     Reach = iota // every peer looks in its memory
	Holders                   // like AllPeers, but without the peers that are known to hold nothing in the cart's slot
	OwnersStores              // like AllPeers, and the cart's owners also read the shared store
)

// Result combines the replies to one request.
type Result struct {
	Payloads    [][]byte
	Absent      bool // some node gave the verdict Absent or AbsentSoFar
	Behind      bool // it was the latter
	Unavailable bool // some node gave the verdict Unavailable
	Silent      int  // the nodes and regions whose reply is needed but missing
	Filling     bool // the asking region has yet to receive the cart's slot from some other region
}

// Complete reports whether every node that may have the cart has looked for it.
func (r Result) Complete() bool { return r.Silent == 0 && !r.Unavailable }

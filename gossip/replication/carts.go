package replication

import (
	"context"

	"cartd/internal/base/lookup"
	"cartd/internal/base/slots"
)

// Slots is the number of slots into which cart ids are divided.
const Slots = slots.Count

// Carts is the interface through which replication accesses this node's carts.
//
// A payload is an encoded delta or whole state. Both are joined in the same way, and joining a payload twice has no
// further effect. The methods may be called from any goroutine. Those without a context do no I/O.
type Carts interface {
	// Deliver joins a payload from the peer with the start id from. If it returns held, this node keeps the payload's
	// changes until they are durable elsewhere. Otherwise, needsState reports that the payload's base is missing and
	// the whole state would be accepted. If both are false, the payload was rejected. Deliver must not retain or modify
	// the payload after it returns.
	Deliver(from uint64, id [16]byte, payload []byte) (held, lacks bool)

	// Arrive is like Deliver for a payload from a remote region. If durable is false, that region cannot form a write
	// quorum and needs this node as a holder.
	Arrive(region string, durable bool, id [16]byte, payload []byte) (held, lacks bool)

	// Mark receives a watermark from the peer with the start id from. The watermark says up to which version the cart
	// is saved or durable.
	Mark(from uint64, id [16]byte, watermark []byte)

	// Recall returns a cart's durable state as a payload, if the cart is in memory.
	Recall(id [16]byte) (payload []byte, known bool)

	// Reload is the fallback for a cart that Recall did not find. It returns a function that looks up the cart's
	// durable state in this node's local store, which may be slow. It returns nil if there is no local store or the
	// cart is known not to be in it.
	Reload(id [16]byte) (load func(context.Context) (payload []byte, known bool))

	// Look searches this node's memory and store for a cart. For a remote region, it also asks this node's peers. It calls reply
	// exactly once, from any goroutine, and does its I/O in the background.
	Look(id [16]byte, forRemoteRegion bool, reply func(lookup.Reply))

	// Keep sets the slots that this node owns, and those in handover, which it must keep until all their owners have
	// its data. Carts in other slots are dropped once they are saved or safe elsewhere, and are left out of Digests.
	// Until the first call, all slots are kept.
	Keep(own, handover [Slots / 64]uint64)

	// Seeded returns the slots that have been indexed from the store. For these, Digests and EachVersion cover every
	// stored cart. In other slots, they cover the carts in memory.
	Seeded() (slots [Slots / 64]uint64)

	// Digests returns a digest of each slot. If a slot has the same contents on two nodes, the digests are equal.
	// Otherwise they almost certainly differ.
	Digests() *[Slots]uint64

	// EachVersion calls yield with the id and version of each cart in the slot of from, in id order and starting at
	// from, until yield returns false. Two copies of a cart with the same version are almost certainly equal.
	EachVersion(from [16]byte, yield func(id [16]byte, version uint64) bool)

	// Vector returns a cart's encoded version vector, loading the cart if necessary. known is false if the cart does
	// not exist. An error means that the cart cannot be loaded at present.
	Vector(ctx context.Context, id [16]byte) (vector []byte, known bool, err error)

	// Compare compares this node's copy of a cart with a peer's version vector, loading the cart if necessary. ahead
	// reports that this node has events that the peer is missing, and behind reports the reverse. Both or neither may
	// be true.
	//
	// An error means that the comparison is not possible at present. If behind is also true, it will be possible once
	// this node has joined the peer's state.
	Compare(ctx context.Context, id [16]byte, vector []byte) (ahead, behind bool, err error)

	// State returns a cart's whole latest state as a payload, loading the cart if necessary. The payload is nil if the
	// cart does not exist. The caller invokes held, from any goroutine, with the start id of a peer that holds the
	// payload.
	State(ctx context.Context, id [16]byte) (payload []byte, held func(holder uint64), err error)

	// EachUnsaved is like EachVersion, but yields only carts with unsaved changes. If the nodes do not share a
	// database, it yields all carts.
	EachUnsaved(from [16]byte, yield func(id [16]byte, version uint64) bool)

	// Unsaved returns payloads that contain at least this node's unsaved changes to a cart. It loads the cart only if
	// the nodes do not share a database.
	Unsaved(ctx context.Context, id [16]byte) (payloads [][]byte, err error)

	// Durable returns a cart's whole durable state as a payload, loading the cart if necessary. The payload is nil if
	// the cart has no durable state.
	Durable(ctx context.Context, id [16]byte) (payload []byte, err error)

	// Lost reports that a peer has disconnected or is draining, so it no longer counts as a holder of any change.
	Lost(peer uint64)
}

// Version pairs a cart id with a hash of the cart's version.
type Version struct {
	ID      [16]byte
	Version uint64
}

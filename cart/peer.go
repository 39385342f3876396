package cart

import (
	"context"

	"cartd/internal/base/lookup"
	"cartd/internal/base/slots"
)

// The methods in this file serve the replicator, and the node that owns it. Each calls the method of resident.Table with the
// same name, whose comment has the whole contract. A payload is an encoded delta; a whole state is one without a base.

// Deliver joins a peer's payload into its cart. held reports that this node now has it, and lacks that its base is missing.
func (s *Service) Deliver(peer uint64, id [16]byte, payload []byte) (held, lacks bool) {
	return s.table.Deliver(peer, id, payload)
}

// Arrive is like [Service.Deliver], for a payload from a remote region.
func (s *Service) Arrive(region string, durable bool, id [16]byte, payload []byte) (held, lacks bool) {
	return s.table.Arrive(region, durable, id, payload)
}

// TakeUp restores a payload from the spill file of the previous process.
func (s *Service) TakeUp(id [16]byte, payload []byte) error {
	return s.table.TakeUp(id, payload)
}

// Mark handles a peer's watermark for a cart.
func (s *Service) Mark(peer uint64, id [16]byte, encoded []byte) {
	s.table.Mark(peer, id, encoded)
}

// Recall answers a peer's fetch from memory.
func (s *Service) Recall(id [16]byte) (payload []byte, known bool) { return s.table.Recall(id) }

// Reload returns a function that is like [Service.Recall] but reads the local store, or nil if that cannot help.
func (s *Service) Reload(id [16]byte) (load func(context.Context) (payload []byte, known bool)) {
	return s.table.Reload(id)
}

// Look answers a request from another node's search for a cart. It calls reply once, from any goroutine.
func (s *Service) Look(id [16]byte, forRemoteRegion bool, reply func(lookup.Reply)) {
	s.table.Look(id, forRemoteRegion, reply)
}

// Erasure returns the tombstone of a cart as a payload, or nil if this node knows none.
func (s *Service) Erasure(id [16]byte) (payload []byte) { return s.table.Erasure(id) }

// Lost reports that the peer with the given start id has failed or is about to stop.
func (s *Service) Lost(holder uint64) { s.table.Lost(holder) }

// Keep sets the slots that this node owns, and those that it keeps for a handover. Slot n is bit n%64 of word n/64.
// Calls must not overlap.
func (s *Service) Keep(own, handover [slots.Count / 64]uint64) { s.table.Keep(own, handover) }

// Seeded returns the slots that are fully indexed.
func (s *Service) Seeded() [slots.Count / 64]uint64 { return s.table.Seeded() }

// Indexed reports whether this node knows its slots, and follows the change log or has indexed them.
func (s *Service) Indexed() bool { return s.table.Indexed() }

// Digests returns the digest of each slot.
func (s *Service) Digests() *[slots.Count]uint64 { return s.table.Digests() }

// EachVersion yields the carts in the slot of from, in id order and starting at from.
func (s *Service) EachVersion(from [16]byte, yield func(id [16]byte, version uint64) bool) {
	s.table.EachVersion(from, yield)
}

// Vector returns the encoded version vector of a cart, and whether the cart exists.
func (s *Service) Vector(ctx context.Context, id [16]byte) (vector []byte, known bool, err error) {
	return s.table.Vector(ctx, id)
}

// Compare reports whether this node has events that a peer's version vector lacks, and the reverse.
func (s *Service) Compare(ctx context.Context, id [16]byte, vector []byte) (ahead, behind bool, err error) {
	return s.table.Compare(ctx, id, vector)
}

// State returns the latest state of a cart as a payload, and a callback for the peers that acknowledge it.
func (s *Service) State(ctx context.Context, id [16]byte) (payload []byte, held func(holder uint64), err error) {
	return s.table.State(ctx, id)
}

// Durable returns the durable state of a cart as a payload, or nil.
func (s *Service) Durable(ctx context.Context, id [16]byte) (payload []byte, err error) {
	return s.table.Durable(ctx, id)
}

// UnsavedDigests is like [Service.Digests], for the carts with unsaved changes.
func (s *Service) UnsavedDigests() *[slots.Count]uint64 { return s.table.UnsavedDigests() }

// EachUnsaved is like [Service.EachVersion], for the carts with unsaved changes.
func (s *Service) EachUnsaved(from [16]byte, yield func(id [16]byte, version uint64) bool) {
	s.table.EachUnsaved(from, yield)
}

// Unsaved returns payloads that include all unsaved changes of a cart.
func (s *Service) Unsaved(ctx context.Context, id [16]byte) (payloads [][]byte, err error) {
	return s.table.Unsaved(ctx, id)
}

// UnsavedDurable is like [Service.Unsaved], but returns only durable changes.
func (s *Service) UnsavedDurable(id [16]byte) (payloads [][]byte) {
	return s.table.UnsavedDurable(id)
}

// EachLacking yields payloads that include all of this node's unsaved changes.
func (s *Service) EachLacking(yield func(id [16]byte, payload []byte) bool) {
	s.table.EachLacking(yield)
}

// Saved reports whether this node has no unsaved changes of a cart.
func (s *Service) Saved(id [16]byte) bool { return s.table.Saved(id) }

// Overdue reports whether this node has changes that should have been saved by now.
func (s *Service) Overdue() bool { return s.table.Overdue() }

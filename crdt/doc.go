// Package crdt implements delta-state CRDTs (conflict-free replicated data types). Replicas change a [State]
// concurrently, without coordination, and converge once they have received the same events.
//
// The package does no I/O and reads no clock; callers pass in timestamps and replica ids. A State combines these
// lattices:
//
//   - [VV], a version vector, identifies the events in the state.
//   - [Line] holds a [Counter] of increments and assignments.
//   - [Set] is an add-wins observed-remove set (OR-set).
//   - [Registers] are last-writer-wins values.
//   - [Operations] record which command each event executed, so that a retry counts once.
//   - [Lifetime] holds the times of creation, last update and expiry.
//
// # Making and replicating changes
//
// The methods of [Event] take a state and return a [Delta] that describes one change. [State.Apply] applies the delta,
// at its author and at every other replica. [Merge] combines deltas that are bound for the same destination. [Join]
// combines full states, which repairs any loss of deltas. All three use the same algorithm, because a state is a delta
// with an empty base.
//
// # Guarantees
//
// Join is commutative, associative and idempotent. Replicas that have the same events are therefore equal, regardless
// of the order in which the events arrived or how often.
//
// A delta applies only to a state that includes its base, so a replica's events never have gaps and no dot cloud is
// needed. A version vector thus identifies a set of events exactly: states with equal vectors are equal, and have the
// same canonical encoding.
//
// # Terms
//
//   - A replica is one load of a state into one process. Each load gets a new [ReplicaID].
//   - An event is a command that a replica has accepted. A removal is an event too.
//   - A dot is an event's name: its replica id and sequence number.
//   - An entry is the quantity that one event put on a line. It is live until an event that observed it cancels it.
//   - An operation is a command with an idempotency key. Events that executed the same operation at different replicas
//     are aliases.
//   - A context is the version vector that a command's client had seen.
//   - An origin names the other state from which a replica's events were joined in.
//   - A horizon is the time up to which a state has dropped its removed lines; see [Event.Prune].
//   - A cutoff is the day up to which a state has dropped its old replicas; see [Event.Compact].
//   - A tombstone is an erased state. Joining it with anything gives the tombstone.
package crdt

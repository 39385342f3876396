// Package rotation decides whether the next step of a cluster key rotation is safe.
//
// [Holders] derives each node's keys from the status of some nodes. [CanUse], [CanRemove] and [NextStep] evaluate the
// result. The package does no I/O.
package rotation

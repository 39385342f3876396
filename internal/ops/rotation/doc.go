// Package rotation decides whether the next step in changing the cluster key is safe.
//
// [Holders] works out from the status of some nodes who has which keys; [CanUse], [CanRemove] and [NextStep] judge by that.
// The package does no I/O.
package rotation

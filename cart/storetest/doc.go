// Package storetest is a conformance suite for implementations of store.Store. Each implementation's tests call [Run],
// and [RunShared] if it is a store.Shared. They test any behavior beyond the contract themselves.
//
// The suite checks one invariant. After any sequence of commits, loads, restarts and crashes, a load returns the join
// of all committed changes of the cart, with the same canonical encoding.
package storetest

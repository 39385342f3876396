// Package store defines the contract between the cart service and its storage.
//
// A [Store] loads carts, commits changes by joining them into the stored state, and supports the service's background
// work. Package sqlite implements it. A [Shared] store is a database that several nodes use at once. Package postgres
// implements that.
//
// Both contracts are complete: a store has every method, and callers never look for one with a type assertion. Their
// parts, such as [Lister] and [ChangeLog], have names so that a caller can ask for only what it needs.
//
// Package storetest checks an implementation, and package memstore has one in memory for tests.
package store

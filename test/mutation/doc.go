// Package mutation tests the checkers in test/sim, cart/checkout, cart/checkout/payment and test/owners, and the tests of
// the write path and the ledger.
//
// It plants one bug after another in the sources, and requires the intended checker to catch each. The default tier only
// checks that the bugs still apply.
//
// If a change makes the search for a failing seed slow, record new seeds: go test -tags release ./test/mutation -pin
package mutation

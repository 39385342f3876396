// Package owners checks whose data exports and erasures reach. It enumerates short histories of two people who share a browser
// or a customer id, and runs each through the API, on both ledgers.
//
// Every text that a person enters is unique, so the checks need no model of the rule. They require that an export shows nothing
// of the other person, that an erasure leaves the other's data whole, and that none of the erased person's remains. Each
// exception must be needed by some history, and be stated in the manual.
package owners

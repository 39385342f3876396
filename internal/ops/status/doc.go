// Package status is what a node says of itself, and what operators make of it.
//
// A node fills in a [Document] and serves it at /debug/cluster. [Judge] finds what is wrong in one, and [WriteSummary] and
// [WriteMembers] print the readings of several nodes. Other releases read the document, so its JSON only gains fields.
//
// The package works on values alone: no network, file, clock or goroutine.
package status

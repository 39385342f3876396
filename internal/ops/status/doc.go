// Package status defines a node's status document, and evaluates and prints it for operators.
//
// A node fills in a [Document] and serves it at /debug/cluster. [Judge] finds the problems in one document.
// [WriteSummary] and [WriteMembers] print the documents of nodes. Other releases read the document too, so its JSON may
// only gain fields.
//
// The package only computes on values: it uses no network, files, clock or goroutines.
package status

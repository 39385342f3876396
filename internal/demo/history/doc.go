// Package history tells why a cart is as it is: who did what, when and where, what each had seen, and what became of it.
//
// A [Recorder] listens to the nodes of a demonstration, all of which run in one process: to each delta that one of them
// makes ([Recorder.Replicator]) and to each that arrives at one ([Recorder.Carts]). There is one clock, so the order in
// which deltas are made is one in which each comes after all that its author had seen. That is what makes a history of
// them ([Recorder.History]): they are merged in this order, and what a line holds after each is what all nodes together
// knew then.
//
// # What an author had seen
//
// The base of a delta says what is needed to join it, which for an add is little. So the recorder follows the version
// vector of each node, from what it made and what arrived there. A client may have seen less than its node: where it set
// or removed a line and something of that stayed, it had not seen what stayed.
//
// # Receipts
//
// A [Receipt] is about the events between two versions that all regions had, where several of them wrote in between: what each line
// held before and after, why, and what it would hold if the last save won.
//
// # What is told
//
// An event of which only its author knows is not told yet: no node shows it, and it may be lost. Deltas say what happened
// to a cart, not which command was called: the clear of a cart of one line is a remove; what found nothing to do, or was
// undone in the same request, is left out.
package history

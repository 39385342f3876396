// Package history explains a cart's state: which events made it, when and where they happened, which events each author
// had seen, and whether each still counts.
//
// A [Recorder] observes the demo's nodes, which all run in one process. It sees each delta that a node creates
// ([Recorder.Replicator]) and each delta that a node receives ([Recorder.Carts]). All nodes share one clock, so
// creation order is a causal order. [Recorder.History] joins the deltas in that order. A line's quantity after each
// delta is therefore the combined knowledge of all nodes at that time.
//
// # What an author had seen
//
// A delta's base lists only the events needed to join it, and an add needs few. The recorder therefore tracks each
// node's version vector from the deltas that the node created and received. A client may have seen less than its node.
// If an entry survived a client's set or removal, the client had not seen that entry.
//
// # Receipts
//
// A [Receipt] covers the events between two versions that all regions had, if several regions wrote concurrently in
// between. For each line it gives the quantity before and after, the reason, and the quantity that last-writer-wins on
// the whole cart would give.
//
// # Following a write
//
// For the latest writes that shoppers have requested ([Recorder.Editing]), the recorder also traces each arrival, the
// first acknowledgement, the response, the first commit to each store ([Recorder.Committed]) and the death of each
// holder. [Recorder.Write] lists these steps with the copies that existed after each, and the steps that are still open.
//
// # Limits
//
// An event that only its author has is not reported yet, because no node shows it and it may still be lost. A traced
// write that dies with its last holder leaves the history again. Deltas record effects, not commands. Clearing a cart with
// one line therefore appears as a removal. A command that had no effect, or was undone in the same request, is omitted.
package history

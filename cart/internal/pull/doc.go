// Package pull copies saved changes from the databases of remote regions into this region's database. Changes normally
// arrive as deltas, and a pull finds those that were lost. Its cost follows the changes, not the number of carts.
//
// The region's coordinator runs one task for each remote region. The task reads that region's change log, compares the
// listed versions with the local store, and fetches the carts that are ahead. It saves them, and only then advances a
// bookmark in the local store. Any node of the remote region responds from its store; see [Server].
//
// The invariant is that everything the remote region has saved is in the local store, or has a log entry after the
// bookmark, or lies in the remaining part of a full pass, or in a slot that the bookmark lists as rejected. A failover or
// a restore takes the bookmark back together with the carts, so the pull repeats the work that was lost. The only
// exceptions are carts that are damaged or invalid.
//
// If the local store rejects a cart, the pull goes on. It compares the cart's slot again, at growing intervals, until
// the store has accepted all of it.
//
// If there is no bookmark, or the log no longer reaches back to it, a full pass compares all carts in id order. That is
// also how a new region is filled. The log position is taken first, so changes during the pass are not missed.
package pull

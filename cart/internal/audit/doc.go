// Package audit walks all stored carts at a limited rate, as a safety net for what no change log or queue reports: rows
// that were deleted behind the nodes' backs, or written by an older release.
//
// A pass goes through the id space in ranges. For each range it pulls what the remote regions have and the store lacks,
// and has the stored carts reviewed. A region that does not respond is left out for a while, and the pass records that.
//
// Only the coordinator audits. The progress is a bookmark in the store, so that the next process or coordinator continues
// the pass, and so that any node can start one by replacing the bookmark. Of two nodes that both believe that they
// coordinate, the one that saves second stands by for as long as the other makes progress.
//
// A pass is due a day after the previous one began. A running process measures that on the monotonic clock, and the wall
// clock counts only for the time since the bookmark was saved. A wrong clock can therefore bring one pass forward, or
// delay it by the time during which no process ran.
package audit

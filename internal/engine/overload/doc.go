// Package overload keeps a server responsive when requests arrive faster than its processors can serve them.
//
// # The signal
//
// An overloaded server's queue is in the kernel and in Go's scheduler, where no handler can count it. A probe therefore joins
// that queue: a timer writes to a pipe, and the network poller wakes the reader like any other connection's. The probe yields
// its delay, and the number of requests that were ahead of it (probe.go). Requests that wait for a disk, a database or the shop
// are not in that queue, so they never count as overload.
//
// # The response
//
// The replies of peers and of the ledger wait in the same queue, so it must stay short even during a burst. While it is too long,
// reads and writes are first deferred: they wait in a queue of this package, and are released as fast as the processors allow
// (waiting.go). Bursts and pauses end there, without a refusal.
//
// If the backlog outlasts a grace period and is not draining, the server is overloaded. It refuses the deferred requests, and a
// proportional-integral controller then keeps the delay near its target, as PIE does for packets (controller.go). [RFC 8033] Its
// output is one level, from which each [Priority] derives the share that is refused.
//
// CoDel and concurrency limits do not fit. The former needs each request's own waiting time, which is unknown here. The latter
// count requests in handlers, whose number depends on disks and not on processors.
package overload

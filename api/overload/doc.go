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
// Purchases and the replies of peers and of the ledger wait in the same queue, so it must stay short. While it is too long, reads
// and writes wait in a queue of this package instead, and are released as fast as the processors allow (queue.go). Bursts and
// pauses end there, without a refusal. So does a crowd of browsers, which slows down as it waits, and would only repeat a refused
// request.
//
// If the backlog outlasts a grace period and is not draining, it is sustained (backlog.go). Requests that have waited for the
// maximum delay are then refused.
//
// # Early refusals
//
// A full queue is expensive: each request in it holds a connection and a stack. With clients that retry, that cost can keep a node
// overloaded after the cause has gone. If overdue requests are frequent, the node therefore cuts its queue short for a while, and
// asks the refused clients to do the waiting (early.go).
//
// # Alternatives
//
// A concurrency limit does not fit. It counts requests in handlers, whose number depends on disks and not on processors.
//
// A longer wait for the requests that a node rejects because its memory is full does not speed up the recovery from an outage. It
// would also fail clients that another node could serve.
package overload

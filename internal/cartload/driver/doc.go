// Package driver sends requests on a schedule and measures their latency.
//
// # Open and closed loops
//
// A service's users do not wait for each other: they arrive at their own rate, however slow the service is. An
// open-loop load ([Open]) models this. A [Schedule] says when each request is due, and the next free worker sends it.
// If no worker is free, the request waits, and that wait is part of its latency. The latency from the time of sending
// is recorded too, but it hides the effect of a stall on the requests queued behind it. That effect is known as
// coordinated omission.
//
// A request that gets no worker within a time limit is dropped, and recorded with the time that it waited. [Tally]
// separates the wait for a worker from the generator's own delay.
//
// In a closed-loop load ([Closed]), each worker sends its next request as soon as it has a response. This finds the
// servers' maximum throughput, but does not show how long users would wait.
//
// # Cost
//
// The generator often shares a machine with the servers, so [Client] is designed to use little CPU. Each worker has its
// own connections and writes requests to them directly, and net/http only parses the responses. BenchmarkClient
// compares this with net/http's client.
package driver

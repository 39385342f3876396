// Package driver sends requests to servers at the times at which they fall due, and measures how long they take.
//
// # Open and closed
//
// The users of a service do not wait for each other: they come at their own rate, however slow it is. So does an open load
// ([Open]): a [Schedule] says when requests fall due, and each is given to the next worker that is free. Where none is, it
// waits, and what it waits counts: latencies are from the time at which a request was due. Those from its sending are there
// as well; they leave out what a server that stalls does to the requests behind, which is known as coordinated omission.
// A request that no worker had time for within the patience of a user is dropped, and counted with what it had waited.
// The wait for a worker is kept apart from what the generator itself was late with ([Tally]).
//
// In a closed load ([Closed]) each worker sends its next request when it has its answer. That finds the most that servers
// can do, and tells nothing of what users would wait.
//
// # Cost
//
// Generator and servers often share a machine, so [Client] is made to need little: a worker has connections of its own, which
// it writes to itself, and answers are parsed by net/http. BenchmarkClient compares that with the client of net/http.
package driver

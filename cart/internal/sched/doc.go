// Package sched runs the concurrent work of the cart service.
//
// The service starts goroutines and blocks only through a [Scheduler]. In production that is [Runtime]. The simulation
// supplies its own, which runs one goroutine at a time on a virtual clock, so that a seed determines the whole run.
//
// Events are signaled by closing a channel, because that is the only thing a Scheduler can wait for. [Group], [Signal],
// [ForEach] and [Map] build on it.
package sched

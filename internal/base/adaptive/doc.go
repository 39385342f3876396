// Package adaptive finds from a server's response times how many calls it can have in flight without a long queue.
//
// # The signal
//
// A queue delays every call, and an expensive call delays only itself. So the queue delay of a short window is the least by which
// any of its responses exceeded the base, which is the fastest response to a call of the same kind.
//
// # When the limit applies
//
// The limit applies after the delay has risen several times in a row, or once calls are lost anyway (trend.go). The delay must
// also exceed the usual variation of the response times (baseline.go).
//
// Each window then scales the calls in flight by the ratio of the wanted response time to the actual one (Little's law).
// Adding one call after each good window makes several nodes converge on equal shares.
//
// # When it ends
//
// A server that is only getting slower looks like a growing queue until it gets fewer calls. So each cut is a trial, and a limit
// that makes nothing faster ends (trial.go). The remaining delay then no longer counts as a queue.
//
// The limit also ends when no call has had to wait for a while, or when a server that had only stalled responds again.
//
// Limiters in the style of TCP Vegas, such as that of failsafe-go, move by a call or two per window and tolerate several queued
// calls each. That is too slow for a server with four workers, and too much once several nodes share it.
package adaptive

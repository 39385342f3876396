// Package adaptive finds from a server's response times how many calls it can have in flight without a long queue.
//
// # The signal
//
// A queue delays every call, and an expensive call delays only itself. So the queue delay of a short window is the least by which
// any of its responses exceeded the base, which is the fastest response to a call of the same kind.
//
// # When the limit applies
//
// A server that has merely become slower shows a delay too, and holding calls back would not help it. But its delay jumps and
// stays, whereas a queue keeps growing. The limit therefore applies only after the delay has risen several times in a row, or once
// calls are lost anyway. It ends when no call has had to wait for a while, or when a server that had only stalled
// responds again.
//
// Meanwhile, each window scales the calls in flight by the ratio of the wanted response time to the actual one (Little's law).
// Adding one call after each good window makes several nodes converge on equal shares. A delay that no limit reduces becomes part
// of the base.
//
// Limiters in the style of TCP Vegas, such as that of failsafe-go, move by a call or two per window and tolerate several queued
// calls each. That is too slow for a server with four workers, and too much once several nodes share it.
package adaptive

// Package clock gives the cart service two kinds of time, and guards against a wrong wall clock.
//
// Elapsed time is monotonic, and all timers and deadlines use it. The wall clock only dates events and decides which
// carts have expired. It can be wrong, and can be stepped by seconds or weeks at any moment. A [Clock] detects steps by
// comparing the two, and detects skew by asking the other nodes. While they say that it is wrong, the node creates no
// events and judges expiry by their time.
package clock

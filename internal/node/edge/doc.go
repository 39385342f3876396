// Package edge limits the resources that clients can tie up on an HTTP server that faces the internet: connections, and
// the memory of responses that they do not read. It is independent of the content that is served.
//
// [Guard] configures a server and returns the [Listener] to serve. Limits apply per network, which is an IPv4 /24 or an
// IPv6 /56, because a client that controls one address in such a range often controls all of them.
//
// A connection is spare if it is idle, or stalled on a slow client. At the connection limit, a new connection displaces
// a spare one from the network that has the most spare connections (listener.go).
//
// The listener registers a wait whenever the server might block on a client: around each write of a response
// (response.go), and from the first frame of an HTTP/2 request until its handler runs (frames.go). Nearly all waits end
// immediately. A periodic sweep marks the others as stalled, and closes their connections if they are overdue or exceed
// a memory budget (waits.go).
//
// Behind a TCP balancer, a connection belongs to the network that its PROXY protocol header names (proxyproto.go).
//
// net/http has no timeout for HTTP/2 request headers, and does not report when they start. To see the frames, the
// listener terminates TLS itself, and the server treats the decrypted stream as unencrypted HTTP/1 or HTTP/2 (conn.go).
package edge

// Package edge bounds what clients can hold of an HTTP server that faces the internet: its connections, and the memory of
// answers that they do not read. It knows nothing of what is served.
//
// [Guard] returns the [Listener] to serve. Clients are counted by network, an IPv4 /24 or an IPv6 /56, since whoever has one
// address there often has all of them.
//
// When all connections are taken, a newcomer displaces a spare one, idle or stalled, of the network that has most of those
// (listener.go).
//
// Wherever the server may have to wait for a client, a wait is noted: around each write of an answer (answer.go), and from the
// first frame of an HTTP/2 request until its handler runs (frames.go). Nearly all are over at once. A sweep looks at those that
// last, and closes the connections of those that are overdue or over budget (waits.go).
//
// net/http has no timeout for the headers of HTTP/2 and does not tell when they begin. To see the frames, the listener
// terminates TLS itself, and the server takes what is inside for unencrypted HTTP/1 or HTTP/2 (conn.go).
package edge

// Package cartclient is the HTTP client that the checker, the replay and the demo's shoppers share. A request passes through
// three steps:
//
//   - Send: [Client.Send] makes exactly one attempt and returns a [Response], even if no response arrived.
//   - Classify: the methods of [Response] report how the attempt failed, which problem the server returned and how long it
//     asked the client to wait. The caller decides from these whether to retry, because a checker is stricter than a replay.
//   - Retry: [Policy.Do] repeats the caller's attempt function, with delays, until it succeeds or the time limit passes.
//
// This package is deliberately separate from cartd/api/client, which hides retries from its caller. A checker must see every
// attempt: one that got no response may still have changed the cart. For the same reason, Send by default prevents net/http from
// resending a request on its own.
package cartclient

// Package api serves the carts of a [cart.Service] over HTTP. The API is defined in openapi.yaml, and the tests validate
// every response against that file. Its Go types are generated in [cartd/api/client].
//
// # Request path
//
// The middleware that [New] installs assigns a request ID, identifies the caller, records metrics and recovers from
// panics. A [Guard] then applies rate and concurrency limits to requests that come directly from clients. Next, the
// customer's JWT is verified, and credentials that are invalid or insufficient for the route are rejected. If there is
// a [Forwarder], requests for carts that this node does not own are forwarded to an owner.
//
// One table, in endpoints.go, has each route with its handler and its rules. The most common requests, such as reading a
// cart and adding a line, bypass the router. A handler parses the headers and the body, using a parser that is stricter
// than encoding/json. It passes the commands to package cart, quote or checkout, and appends the encoded result to a
// pooled buffer.
//
// All errors are returned as RFC 9457 problem details. One table maps each [rules.Reason] to its HTTP status.
//
// # Event streams
//
// An event stream lasts up to an hour. Its handler waits for the cart's next state and then sends the whole cart. There
// is no queue, so a slow client skips to the latest state.
package api

// Package api serves the carts of a [cart.Service] over HTTP, as openapi.yaml says. The document comes
// first: routing and types are generated from it, and the tests hold every answer against it.
//
// A request passes the middleware of New, which names it, works out its caller once for all that follows, measures it and
// answers for a handler that panics. Where it comes from a client, a [Guard] lets it in or refuses it. A customer's JWT is
// verified next, and credentials that are no good, or not for this route, are refused. A request for a cart that other nodes own
// goes to them, where there is a [Forwarder].
//
// The generated router, or for reading a cart and adding to it a shortcut past it, calls a method of [Server]; that reads
// the headers and the body (a parser that is stricter than encoding/json), hands package cart or checkout its commands, and writes
// what comes back with encoders that append to a buffer. Whatever goes wrong is a problem (RFC 9457): the reasons of package cart
// are mapped to their statuses in one table.
//
// An answer of events goes on for up to an hour: it waits for the next state of the cart in the goroutine of its connection, and sends
// that whole. So there is no queue, and who reads slowly gets the newest state next.
package api

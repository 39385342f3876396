// Package backend is the client of the endpoints of a shop's back end. [Catalog] looks up prices and quantity rules,
// [Quotes] asks for a cart's discounts, shipping and tax, and [Payments] creates, looks up, cancels and refunds payments.
//
// All send POSTs that are signed like webhooks (endpoint.go), and treat the response as untrusted (json.go). A failure
// is an [Error], which is counted and logged by its [Cause] (monitor.go).
//
// Anonymous shoppers choose the SKUs, and the shop may hang, so everything here has a limit: the cache (cache.go), the
// queued lookups (lane.go), the requests in flight and the waiting callers (slots.go). Checkouts have limits of their
// own, so other traffic cannot starve them. The shop has one queue for all calls, though, so display quotes are held back
// while that queue is long (display.go).
package backend

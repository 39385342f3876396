// Package load runs background shoppers against the demo's regions, and continuously checks that their acknowledged
// writes are present.
//
// Package checker runs more kinds of operations and audits a complete history at the end of a run. This package must
// instead run for hours in constant memory while a person watches. Its shoppers therefore only add and read, a cart's
// history is a single total, and carts are checked while they are in use.
//
// # Shoppers
//
// Requests arrive at random times at the configured rate, and latency is measured from the time a request was due. The
// next idle shopper makes each request, which reads its cart or adds to it. Shoppers use their own region, and fail
// over while it has no ready node ([checker.Balancer]). They retry a failed request for a few seconds at other nodes,
// with the same Idempotency-Key. After a number of adds, a shopper retires its cart and creates a new one.
//
// # Acknowledged and found
//
// Every ten seconds, a shopper pauses and reads its cart in all regions. Once every region shows all acknowledged
// units, these count as both acknowledged and found. If a region still shows fewer after ten seconds, all the units
// count as acknowledged, but only those that it shows count as found.
//
// The shopper does not wait for a region that is cut off or has no ready node. A retired cart, however, is reread until
// all regions show all of it, and is then erased. Only units that every region has shown count as found everywhere.
package load

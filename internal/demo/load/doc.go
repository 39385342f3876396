// Package load sends shoppers to the regions of a demonstration as long as that runs, and counts all the while whether
// what they were told is in their carts is there.
//
// Package checker does more to carts, and judges the whole ledger of a run at its end. Here runs last for hours, in the
// memory of their first minute, and a person watches: so shoppers only add, the ledger of a cart is one number, and carts
// are judged while they are used.
//
// # Shoppers
//
// Requests fall due at random times, at the rate that is wanted; whoever is late counts the time since then, too. Each is
// made by the next one of a number of shoppers: it reads its cart, or adds to it. They go to the nodes of their region, and
// to those of others while it has none that is ready ([checker.Balancer]). What is not answered they send again, to another
// node and under the same Idempotency-Key, for some seconds. After some adds they leave, and begin a new cart.
//
// # Acknowledged and found
//
// Every ten seconds a shopper stops and compares its cart in all regions. When each of them shows all units that were
// acknowledged, these count as acknowledged and as found. Where one still shows less after ten seconds, they count as
// acknowledged, and as found what it shows. A region that what was written does not get to is not waited for: one that is
// cut off, or has no node that is ready. But a cart that was left is looked at until all regions have shown all of it; then
// it is erased. Only what every region has shown counts as found everywhere.
package load

// Package payment takes a checkout to a paid order through the shop's payment [Endpoint]. The endpoint creates, looks up,
// cancels and refunds a payment on a provider's hosted page.
//
// [Service.Pay] starts a payment attempt. The same transaction stores the attempt's watch, and the service touches no attempt
// without one. Every later step is a check (check.go): it asks the endpoint about one payment, and brings the ledger in line
// with the reply. Checks run when a caller asks for them, in [Service.Settle], and on a schedule, in [Service.Run]. They may
// overlap, run on any node, and be interrupted at any point.
//
// # Invariants
//
// Every payment that took money buys exactly one order, is refunded or is reported to staff, because:
//
//   - A payment is created once, and its page is shown only after its reference is stored.
//   - A pending attempt with a reference completes its checkout only after the reply "paid". It fails only after a reply, or if
//     the shopper replaces a payment that has never been processing.
//   - A payment is refunded only if the ledger has rejected its sale for good, and never for its age. If it may have paid for an
//     order all the same, as after a restore, the refund is withheld and reported to staff instead.
//   - A watch ends only if its attempt completed the checkout, or if the payment holds no money after a quiet period.
//
// # The quiet period
//
// Some providers take the money when the shop asks for a payment's status. Such a call can still be in flight when another
// check ends the attempt. The call that ends a watch therefore begins at least [checkout.MinWatchInterval] after a node saw the attempt
// end, whoever ended it. By then, every call for the status is over, if the nodes' clocks differ by less than 3 s. With a
// larger difference, a payment is missed only if the reply to such a call is lost as well.
package payment

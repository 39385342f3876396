// Package checkout sells the contents of a cart at most once, regardless of concurrent browser tabs, retries and
// regions.
//
// Carts accept writes on any node, so they cannot decide which of two competing sales wins. A single transactional
// database that all regions share, the [Ledger], decides instead. This package contains no SQL or HTTP; its subpackages
// sqlite and postgres provide ledgers.
//
// # Lifecycle
//
// A [Checkout] is a frozen copy of a cart as the shopper saw it, called an offer, together with a [State].
//
//   - [Service.Open] stores the offer in the ledger. It does not lock the cart, so the shopper can keep editing during
//     the payment.
//   - [Service.Complete] records the sale after the payment, and then removes the sold units from the cart.
//   - [Service.Cancel] closes a checkout that will not be paid. An open checkout also expires after [Options.TTL], but
//     can still be completed for [LatePayment], and later by a managed attempt. Neither canceling nor expiry changes the cart.
//
// # Competing sales
//
// A sale atomically claims a set of unique keys in the ledger: a [Key] for each sold entry, and the next sale number
// ([Turn]) of each cart involved. No key can be claimed twice. Of several open checkouts of one cart, only the first to
// be completed succeeds, and the others fail with a [ConflictError].
//
// A checkout may cover a selection of lines. Its sale leaves the other lines in the cart, but still takes the cart's sale
// number, because the checkouts of a cart share its discount codes.
//
// # Payment attempts
//
// A payment that cannot be released must not be taken for a checkout that may lose such a race.
// [Service.StartPayment] therefore reserves the checkout's entries and carts in the ledger. Until the attempt ends,
// competing checkouts fail with a [PaymentPendingError], and this one is certain to complete. [Service.FailPayment]
// ends an attempt. So do a completion, a back end's cancellation, and the end of the period for late payments.
//
// Before an attempt starts, [Service.CheckAttempt] compares the offer with the catalog again, for withdrawn products and
// sales limits. An attempt that has started is never checked again.
//
// An attempt that a node starts through the shop's payment endpoint also has a watch. Package
// cartd/cart/checkout/payment drives such attempts.
//
// # Holds
//
// A checkout may have holds, which limit what the sales of all carts together use up, such as a product's stock. An
// attempt starts only if they fit, and keeps them for as long as its reservation. Package cartd/cart/hold has the
// rule.
//
// # Errors
//
// Rejected requests return errors that wrap a [rules.Error], whose reason classifies them. The reason [Unavailable]
// means that the outcome is unknown. All requests are idempotent, so the caller should retry.
//
// # Background work
//
// Every node must call [Service.Run]. It clears carts that a crash or partition left uncleared, expires checkouts,
// reports abandoned carts, completes interrupted erasures, and deletes data older than [Retention]. All of this work is
// safe to repeat.
package checkout

// Package checkout sells what a shopper saw of a cart, once, however many tabs, retries and regions try. Carts take writes
// anywhere, so one place has to decide: the [Ledger]. This package knows neither SQL nor HTTP.
//
//   - [Service.Open] copies what a context showed into a row of the ledger, with the keys that its sale would take: one for each
//     entry, and the [Turn] of each cart that it comes from. The cart stays as it is.
//   - [Service.Complete] has the ledger take these keys, all or none. No key is taken twice. Then it clears the cart of what
//     was sold.
//   - [Service.Run] clears the carts that a crash or a partition left, lets checkouts expire, tells of abandoned carts,
//     makes up for lost erasures, and deletes what is a year old. Every node runs it, and doing any of it twice does no harm.
//
// Cancelling and expiry change a row, and no cart.
package checkout

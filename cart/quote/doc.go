// Package quote brings a cart's prices up to date, and computes its total with the shop's adjustments.
//
// [Service.Quote] serves the cart page. It compares the cart with the catalog, writes the prices, titles and images that
// differ, and asks the [Shop] for discounts, shipping and tax. If the shop does not respond, the quote has no total.
//
// An [Opening] does the same for the offer that a checkout is about to freeze. It always asks the shop, and fails if
// that does not respond. The only exception is a catalog endpoint whose listings are still fresh in the cache.
//
// [Service.Availability] and the warnings of a quote report sold-out products from a cache of the ledger's counts.
//
// The catalog is asked at most once for each request, and never while the cart is locked.
package quote

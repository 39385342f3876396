// Package rules is what a shopping cart is: its ids, the commands and what they do to a state, limits, prices, what text is
// taken, and how a state is shown. All of it is functions of their arguments, but for the drawing of ids and tokens: it knows no
// store, no other node, no clock and no goroutine. Package cart keeps carts by these rules.
//
// A request goes through it in three steps:
//
//   - [Limits.CheckBatch] refuses what is out of range whatever the cart.
//   - [Editor.Apply] skips the steps that were executed before, and makes an event (crdt.Event) of each other. Together they
//     are one delta and the next state; one refused step refuses them all.
//   - [View.Read] shows that state, and [View.AppendContext] tells what its reader has seen: the [Context] of the next request.
//
// [Editor.Merge] joins a guest's cart into a customer's. [OfferOf] copies what a context showed, and [Editor.ClearSale] takes it
// out of the cart once it is sold. [Catalogue.CheckOffer] finds outdated prices in an offer, and [Editor.Reprice] updates them.
package rules

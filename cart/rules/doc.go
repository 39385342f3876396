// Package rules defines the behavior of a shopping cart: ids, commands and their effect on a state, limits, prices,
// text validation and views. Apart from generating random ids and tokens, its functions depend only on their arguments.
// It uses no store, network, clock or goroutine. Package cart applies these rules to the carts that it keeps.
//
// A request passes through three stages:
//
//   - [Limits.CheckBatch] validates the values that do not depend on the cart's state.
//   - [Editor.Apply] skips steps that were already executed and turns each other step into an event (crdt.Event). The
//     events form one delta and the next state. If any step is rejected, the whole request is rejected.
//   - [View.Read] computes the client's view of that state, and [View.AppendContext] encodes the events that the client
//     has now seen. The client sends them back as the [Context] of its next request.
//
// [Editor.Merge] joins a guest cart into a customer cart. [View.ReadOffer] copies the cart as a context showed it, and
// [Editor.ClearSale] removes that offer from the cart once it is sold. [Catalogs.Check] finds outdated prices in a
// cart or an offer, and [Editor.Reprice] updates them.
package rules

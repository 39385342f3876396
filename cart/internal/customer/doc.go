// Package customer implements the shop logic for logged-in customers on top of ordinary carts.
//
// A customer's cart id is an HMAC of the customer id, the currency and a generation, which is the number of times the
// customer has been erased. Any node can therefore derive it, and two regions can create the cart concurrently.
//
// A [Manager] does five things:
//
//   - It finds a customer's current carts ([Manager.CartID], [Manager.Carts]).
//   - It merges a guest cart into a customer cart at login ([Manager.Merge]). A node that has not seen the merge still
//     accepts writes to the guest cart, so these late writes are carried over in the background ([Manager.Observe],
//     [Manager.Review]). It merges one customer's cart into another's in the same way ([Manager.MergeCustomerCart]).
//   - It erases a customer together with all merged guest carts ([Manager.Erase]), and any cart of an erased
//     generation that turns up later ([Manager.Appeared]).
//   - It compacts long-lived customer carts in the background ([Manager.Observe]).
//   - It empties expired customer carts, so that they can be purged ([Manager.Sweep]).
//
// It reads and writes carts only through [Carts], and knows nothing of how they are cached or replicated.
package customer

// Package customer implements the shop logic for logged-in customers on top of ordinary carts.
//
// A customer's cart id is an HMAC of the customer id, the currency and a generation, which is the number of times the
// customer has been erased. Any node can therefore derive it, and two regions can create the cart concurrently.
//
// A [Manager] does five things:
//
//   - It finds a customer's current carts ([Manager.CartID], [Manager.Outlines], [Manager.Load]).
//   - It merges a guest cart into a customer cart at login ([Manager.Merge]). A node that has not seen the merge still
//     accepts writes to the guest cart, so these late writes are carried over in the background ([Manager.Observe],
//     [Manager.Review]). It merges one customer's cart into another's in the same way ([Manager.MergeCustomerCart]).
//   - It erases a customer together with all merged guest carts ([Manager.Erase]), and any cart of an erased
//     generation that turns up later ([Manager.Appeared]).
//   - It compacts long-lived customer carts in the background ([Manager.Observe]).
//   - It empties expired customer carts, so that they can be purged ([Manager.Sweep]).
//
// Late writes and strays are handled twice. A queue in memory reacts within 100 ms to the changes that this node sees.
// The store's durable [store.CustomerQueue] covers crashes, and carts that are saved without passing through memory. An
// entry is processed by the cart's first owner, or by each node that has a store of its own, and is removed only when
// the result is saved. Releases before 0.3.0 enqueued nothing; [Manager.Audit] finds the work that they left in a store.
//
// A Manager writes carts only through [Carts], and knows nothing of how they are cached or replicated.
package customer

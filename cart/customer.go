package cart

import (
	"context"

	"cartd/cart/internal/customer"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// CustomerCart returns the id of a customer's current cart in a currency, whether or not the cart exists yet.
func (s *Service) CustomerCart(ctx context.Context, customer, currency string) (rules.ID, error) {
	return s.customers.CartID(ctx, customer, currency)
}

// LikelyCart is like [Service.CustomerCart], but does no I/O. Its result is outdated if the customer has ever been
// erased, so use it only to choose a node to forward a request to.
func (s *Service) LikelyCart(customer, currency string) (rules.ID, error) {
	return s.customers.FirstCartID(customer, currency)
}

// SeenCart returns the customer's erased cart that the encoded context seen belongs to. If the context belongs to no
// earlier cart, it returns current.
func (s *Service) SeenCart(customer, currency string, current rules.ID, seen string) rules.ID {
	return s.customers.SeenCartID(customer, currency, current, seen)
}

// CartsOf returns a customer's carts in all currencies, followed by the guest carts that were merged into them. They need not
// fit in memory together, so each state is only a [rules.Outline]. [Service.LoadCarts] provides the contents.
func (s *Service) CartsOf(ctx context.Context, customer string) ([]store.Listed, error) {
	return s.customers.Outlines(ctx, customer)
}

// LoadCarts calls visit for those of the carts that still exist, in order, and holds a few at a time. The states are as
// stored, so they include expired lines. It does not check access.
func (s *Service) LoadCarts(ctx context.Context, ids []rules.ID, visit func(store.Listed) error) error {
	return s.customers.Load(ctx, ids, visit)
}

// MergeRequest asks to merge a guest cart into a customer's cart of the same currency.
type MergeRequest struct {
	Customer   string
	Guest      rules.ID
	Token      *rules.Token   // the guest cart's token
	Context    *rules.Context // the version of the guest cart that the client has seen, or nil
	DryRun     bool           // compute the result without changing anything
	Durability store.Durability
}

// MergeResult describes the customer's cart after a merge. After a dry run, State contains events that were never
// written, so its context must not be sent to a client.
type MergeResult struct {
	Cart    rules.ID
	Before  *crdt.State // the customer's cart before the merge
	State   *crdt.State
	Lines   []rules.MergedLine
	Reached store.Reached
}

// Merge joins a guest cart into a customer's cart, and then marks the guest cart as merged. It is idempotent, even if it
// is repeated at another node.
func (s *Service) Merge(ctx context.Context, q MergeRequest) (MergeResult, error) {
	result, err := s.customers.Merge(ctx, customer.MergeRequest(q))
	if !q.DryRun {
		s.countWrite(result.Reached, err)
	}
	return MergeResult(result), err
}

// CustomerMerge is the result of merging one cart of a customer into another customer's.
type CustomerMerge struct {
	From rules.ID
	MergeResult
}

// MergeCustomer merges the carts of the customer from into those of the customer into, and closes them until they
// expire. It is idempotent, even if it is repeated at another node. After an error, some of the carts may be merged.
func (s *Service) MergeCustomer(ctx context.Context, from, into string, want store.Durability) (merged []CustomerMerge, _ error) {
	sources, err := s.customers.MergeSources(ctx, from, into)
	if err != nil {
		return nil, err
	}
	for _, source := range sources {
		result, err := s.customers.MergeCustomerCart(ctx, source, into, want)
		s.countWrite(result.Reached, err)
		if err != nil {
			return nil, err
		}
		merged = append(merged, CustomerMerge{source.ID, MergeResult(result)})
	}
	return merged, nil
}

// EraseCustomer permanently erases a customer's carts and the guest carts that were merged into them. That includes the
// carts of a partitioned region, once it reconnects. After an error, call it again.
func (s *Service) EraseCustomer(ctx context.Context, customer string, want store.Durability) (store.Reached, error) {
	return s.customers.Erase(ctx, customer, want, nil)
}

// EraseCustomerWith is like [Service.EraseCustomer], for a caller that remembers carts for longer than the store does.
// erased reports whether the caller has erased one of the given ids, which must then not be given out again.
func (s *Service) EraseCustomerWith(ctx context.Context, customer string, want store.Durability,
	erased func(context.Context, []rules.ID) (bool, error),
) (store.Reached, error) {
	return s.customers.Erase(ctx, customer, want, erased)
}

// ErasureMarker returns the id of the marker that would erase a customer's cart; see [rules.CustomerKey.MarkerID]. It
// reports false if id is not the id of that customer's cart in that currency. It does no I/O.
func (s *Service) ErasureMarker(customer, currency string, id rules.ID) (rules.ID, bool) {
	return s.customers.MarkerOf(customer, currency, id)
}

// Tombstones returns the ids under which a customer's erasures have left tombstones: those of carts, and their markers.
func (s *Service) Tombstones(ctx context.Context, customer string) ([]rules.ID, error) {
	return s.customers.Tombstones(ctx, customer)
}

// QueuedErasures returns a page of the erased carts whose data elsewhere may not be erased yet, like
// [store.ReviewQueues.Queued]. A Service on which it is never called discards the entries every hour.
func (s *Service) QueuedErasures(ctx context.Context, after int64, limit int) ([]store.QueueEntry, error) {
	return s.customers.QueuedErasures(ctx, after, limit)
}

// DequeueErasures removes entries that [Service.QueuedErasures] returned.
func (s *Service) DequeueErasures(ctx context.Context, entries []store.QueueEntry) error {
	return s.customers.DequeueErasures(ctx, entries)
}

// UsedCustomerKey reports whether this process has created a cart or a tombstone with [Options.CustomerKey].
func (s *Service) UsedCustomerKey() bool { return s.customers.KeyUsed() }

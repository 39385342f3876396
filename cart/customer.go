package cart

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

var (
	errNoCustomers    = &rules.Error{Reason: rules.CustomersUnavailable, Detail: "this node has no key for customers' carts"}
	errUpgradePending = &rules.Error{Reason: rules.UpgradePending, Detail: "not all nodes know customers yet: nothing was changed"}
	errCustomerErased = &rules.Error{Reason: rules.CustomerErased, Detail: "the customer was erased, and this cart with her"}
)

// customerKey returns the key of customers' carts, or why this node serves none.
func (s *Service) customerKey() (*rules.CustomerKey, error) {
	if s.customers == nil {
		return nil, errNoCustomers
	}
	switch key, err := s.customers(); {
	case err != nil:
		return nil, &rules.Error{Reason: rules.CustomersUnavailable, Detail: "this node serves no customers at present", Err: err}
	case key == nil:
		return nil, errNoCustomers
	default:
		return key, nil
	}
}

// keyFor is customerKey for who is about to derive the ids of a customer's carts.
func (s *Service) keyFor(customer string) (*rules.CustomerKey, error) {
	if err := rules.CheckCustomer(customer); err != nil {
		return nil, err
	}
	if !s.AllKnow(rules.WireCustomers) {
		return nil, errUpgradePending
	}
	return s.customerKey()
}

// UsedCustomerKey reports whether this process has made a cart or the marker of an erasure with [Options.CustomerKey].
func (s *Service) UsedCustomerKey() bool { return s.usedKey.Load() }

// CustomerCart returns the id of a customer's cart in a currency, whether there is one yet or not.
func (s *Service) CustomerCart(ctx context.Context, customer, currency string) (rules.ID, error) {
	key, err := s.keyFor(customer)
	if err := cmp.Or(rules.CheckCurrency(currency), err); err != nil {
		return rules.ID{}, err
	}
	present, err := s.presentCart(ctx, key, customer, currency)
	return present.ID, err
}

// presentCart returns the first of a customer's carts in a currency that is not erased. It has no state where there is none yet.
func (s *Service) presentCart(ctx context.Context, key *rules.CustomerKey, customer, currency string) (store.Listed, error) {
	for number := range rules.MaxErasures + 1 {
		id := key.CartID(customer, currency, number)
		if state, err := s.peekFor(ctx, customer, id); state == nil || !state.Erased {
			return store.Listed{id, state}, err
		}
	}
	return store.Listed{}, errCustomerErased
}

// peek returns the durable state of a cart, whatever it is, or nil where there is none.
func (s *Service) peek(ctx context.Context, id rules.ID) (*crdt.State, error) {
	return s.peekFor(ctx, "", id)
}

// peekFor is peek where the id may be one of a customer's: see mayBegin.
func (s *Service) peekFor(ctx context.Context, customer string, id rules.ID) (*crdt.State, error) {
	s.outdate(id)
	r, err := s.awaitCart(ctx, id, Access{Customer: customer, inspects: true}, nil)
	if errors.Is(err, rules.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer r.mu.Unlock()
	if r.durable == nil && !s.awaitDurable(ctx, r, store.Default) {
		return nil, errNotSafe
	}
	return r.durable, nil
}

// currencyOf returns in which currency an id is that of a customer's cart, or ErrNotFound where it is not hers. The cart is not asked:
// there may be none yet, or none any more.
func (s *Service) currencyOf(ctx context.Context, customer string, id rules.ID) (string, error) {
	key, err := s.keyFor(customer)
	if err != nil {
		return "", err
	}
	for number := range rules.MaxErasures + 1 {
		if currency, ok := key.Currency(id, customer, number); ok {
			return currency, nil
		}
		// An erasure marks all currencies. One number more is tried than this one tells of: markers arrive in any order.
		if number > 0 {
			if state, err := s.peekFor(ctx, customer, key.CartID(customer, "EUR", number-1)); state == nil || !state.Erased {
				return "", cmp.Or[error](err, rules.ErrNotFound)
			}
		}
	}
	return "", rules.ErrNotFound
}

// blank returns what stands for a cart that was refused only because the caller, a customer, has not written to it yet. Else it
// returns the refusal.
func (s *Service) blank(ctx context.Context, id rules.ID, a Access, refusal error) (*crdt.State, error) {
	if a.Customer == "" || !errors.Is(refusal, rules.ErrNotFound) {
		return nil, refusal
	}
	currency, err := s.currencyOf(ctx, a.Customer, id)
	if err != nil {
		return nil, err
	}
	return rules.Blank(a.Customer, currency, s.clock.Moment().Time), nil
}

// CartsOf returns a customer's carts in all currencies as they are kept, and after them the guests' carts that went into these.
func (s *Service) CartsOf(ctx context.Context, customer string) ([]store.Listed, error) {
	key, err := s.keyFor(customer)
	if err != nil {
		return nil, err
	}
	hers, err := sched.Map(s.scheduler, sched.FanOut, rules.Currencies(), func(currency string) (store.Listed, error) { return s.presentCart(ctx, key, customer, currency) })
	if err != nil {
		return nil, err
	}
	hers = s.existing(hers)
	var ids []rules.ID
	for _, c := range hers {
		ids = append(ids, rules.Guests(c.State, time.Time{})...)
	}
	guests, err := sched.Map(s.scheduler, sched.FanOut, ids, func(id rules.ID) (store.Listed, error) {
		state, err := s.peek(ctx, id)
		return store.Listed{id, state}, err
	})
	if err != nil {
		return nil, err
	}
	return append(hers, s.existing(guests)...), nil
}

func (s *Service) existing(carts []store.Listed) []store.Listed {
	now := s.clock.Moment()
	return slices.DeleteFunc(carts, func(c store.Listed) bool { return c.State == nil || c.State.Erased || now.Purged(c.State) })
}

// LikelyCart is [Service.CustomerCart] without asking the store or other nodes, for who looks for an owner to pass a request on to.
// It is right unless the customer was erased before.
func (s *Service) LikelyCart(customer, currency string) (rules.ID, error) {
	key, err := s.keyFor(customer)
	if err != nil {
		return rules.ID{}, err
	}
	return key.CartID(customer, currency, 0), nil
}

// SeenCart returns the earlier cart of a customer that the text of a context is of, or else her present one.
func (s *Service) SeenCart(customer, currency string, present rules.ID, seen string) rules.ID {
	key, err := s.customerKey()
	for number := 0; err == nil && number < rules.MaxErasures; number++ {
		id := key.CartID(customer, currency, number)
		if id == present {
			break
		}
		if _, err := rules.ParseContext(id, seen); err == nil {
			return id
		}
	}
	return present
}

package cart

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"cartd/cart/rules"
)

func TestWhoLearnsOfAMerge(t *testing.T) {
	s, id := startWithCustomers(t, newFakeStore(), Options{})
	guest := create(t, s, addN("A", 1))
	mergeIntoAnnCart(t, s, guest)
	for name, test := range map[string]struct {
		access Access
		reason rules.Reason
		into   rules.ID
	}{
		"guest token":                   {guest.access(), rules.Merged, id},
		"the customer":                  {annAccess, rules.Merged, id},
		"other customer with the token": {Access{Customer: "bob", Token: &guest.token}, rules.Merged, rules.ID{}},
		"other customer":                {Access{Customer: "bob"}, rules.NotFound, rules.ID{}},
		"no credentials":                {Access{}, rules.NotFound, rules.ID{}},
	} {
		if _, err := s.Read(t.Context(), guest.id, test.access, nil); errorWithReason(t, err, test.reason).MergedInto != test.into {
			t.Errorf("%s: got the wrong MergedInto in %#v", name, err)
		}
	}
}

// A caller cannot distinguish another shopper's cart or an erased cart from an unknown one.
func TestAuthorization(t *testing.T) {
	db := newFakeStore()
	s := start(t, Options{Store: db})
	c, other, erased := create(t, s, addN("A", 1)), create(t, s), create(t, s)
	if _, err := s.Erase(t.Context(), &Request{Cart: erased.id, Access: erased.access()}); err != nil {
		t.Fatal(err)
	}
	reloaded := start(t, Options{Store: db})
	for name, tc := range map[string]struct {
		id     rules.ID
		access Access
	}{
		"no token":                {c.id, Access{}},
		"another cart's token":    {c.id, other.access()},
		"a wrong token":           {c.id, Access{Token: &rules.Token{1}}},
		"an unknown cart":         {rules.NewID(), c.access()},
		"an unknown cart trusted": {rules.NewID(), Access{Trusted: true}},
		"erased":                  {erased.id, erased.access()},
		"erased trusted":          {erased.id, Access{Trusted: true}},
		"erased without a token":  {erased.id, Access{}},
	} {
		for _, s := range []*Service{s, reloaded} {
			if _, err := s.Read(t.Context(), tc.id, tc.access, nil); !isNotFound(err) {
				t.Errorf("Read, %s: %v", name, err)
			}
			q := &Request{Cart: tc.id, Access: tc.access, Steps: stepsOf([]rules.Command{addN("A", 1)})}
			if _, err := s.Execute(t.Context(), q); !isNotFound(err) {
				t.Errorf("Execute, %s: %v", name, err)
			}
			if _, err := s.Erase(t.Context(), q); !isNotFound(err) {
				t.Errorf("Erase, %s: %v", name, err)
			}
		}
	}
	if _, err := s.Read(t.Context(), c.id, Access{Trusted: true}, nil); err != nil {
		t.Error(err)
	}
	// Only an authorized caller may learn whether a command would be rejected.
	q := &Request{Cart: c.id, Steps: stepsOf([]rules.Command{rules.Remove{Line: rules.LineRef{SKU: "none", Required: true}}})}
	if _, err := s.Execute(t.Context(), q); !isNotFound(err) {
		t.Error(err)
	}
	c.want("A=1")
}

// Every not-found error costs exactly one load from the store and, in a cluster, one fetch from the peers. Neither
// latency nor the behavior during an outage thus reveals whether the cart exists.
func TestDenialsLookLikeMissingCarts(t *testing.T) { synctest.Test(t, testDenialsLookLikeMissingCarts) }

func testDenialsLookLikeMissingCarts(t *testing.T) {
	for _, clustered := range []bool{false, true} {
		db := newFakeStore()
		before := start(t, Options{Store: db})
		c, other, erased := create(t, before, addN("A", 1)), create(t, before), create(t, before)
		seen := c.contextOf(c.read())
		if _, err := before.Erase(t.Context(), &Request{Cart: erased.id, Access: erased.access()}); err != nil {
			t.Fatal(err)
		}
		var asked atomic.Int64
		o := Options{Store: db}
		want := int64(0) // the expected number of fetches from the peers
		if clustered {
			want = 1
			peers := newFakeReplicator()
			peers.fetch = func(rules.ID) ([][]byte, bool) {
				asked.Add(1)
				return nil, true
			}
			o.Shared, o.Replicator = db, peers
		}
		s := start(t, o)
		steps := stepsOf([]rules.Command{addN("A", 1)})
		ticket := Ticket{cart: c.id}
		for name, q := range map[string]*Request{
			"wrong token": {Cart: c.id, Access: other.access(), Steps: steps},
			"no token":    {Cart: c.id, Steps: steps},
			"a ticket":    {Cart: c.id, Access: Access{Ticket: &ticket}, Steps: steps},
			"erased":      {Cart: erased.id, Access: erased.access(), Steps: steps},
			"unknown":     {Cart: rules.NewID(), Access: c.access(), Steps: steps},
			"malformed":   {Access: c.access(), Steps: steps},
		} {
			for what, call := range map[string]func() error{
				"Read":    func() error { _, err := s.Read(t.Context(), q.Cart, q.Access, nil); return err },
				"Follow":  func() error { _, _, err := s.Follow(t.Context(), q.Cart, q.Access, nil); return err },
				"Ticket":  func() error { _, err := s.Ticket(t.Context(), q.Cart, q.Access, nil); return err },
				"Execute": func() error { _, err := s.Execute(t.Context(), q); return err },
				"Erase":   func() error { _, err := s.Erase(t.Context(), q); return err },
			} {
				_ = call() // loads the cart, if it exists
				loads, fetches := db.allLoads(), asked.Load()
				if err := call(); !isNotFound(err) {
					t.Errorf("%s, %s, clustered %t: got %v, want ErrNotFound", what, name, clustered, err)
				}
				loads, fetches = db.allLoads()-loads, asked.Load()-fetches
				if loads != 1 || fetches != want {
					t.Errorf("%s, %s, clustered %t: got %d loads and %d fetches, want one load and, in a cluster, one fetch", what, name, clustered, loads, fetches)
				}
				if what == "Read" { // in a cluster, a cart with a context may exist on unreachable nodes
					reason := rules.NotFound
					if clustered && name != "erased" {
						reason = rules.ContextUnavailable
					}
					_, err := s.Read(t.Context(), q.Cart, q.Access, seen)
					wantReason(t, err, reason)
				}
				db.hookLoad(func(context.Context, rules.ID) error { return errors.New("unreachable") })
				wantReason(t, call(), rules.Unavailable)
				db.hookLoad(nil)
			}
		}
	}
}

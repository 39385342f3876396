package cart_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart"
	"cartd/cart/internal/shoptest"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
)

// shopper uses one guest cart on a node with a live catalog.
type shopper struct {
	*testing.T
	carts   *cart.Service
	catalog *shoptest.Catalog
	id      rules.ID
	access  cart.Access
}

// withLiveCatalog runs test in a bubble. The shop sells A for 100 and B for 200.
func withLiveCatalog(t *testing.T, o cart.Options, test func(s *shopper)) {
	synctest.Test(t, func(t *testing.T) {
		s := &shopper{T: t, catalog: &shoptest.Catalog{Products: shoptest.Products{"A": shoptest.At(100), "B": shoptest.At(200)}, Now: time.Now}}
		o.Store, o.LiveCatalog = memstore.New(), s.catalog
		o.CustomerKey = func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil }
		s.carts = cart.New(o)
		defer func() { s.check(s.carts.Close(t.Context())) }()
		s.check(s.create())
		test(s)
	})
}

func (s *shopper) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func steps(commands []rules.Command) (steps []rules.Step) {
	for _, c := range commands {
		steps = append(steps, rules.Step{Command: c})
	}
	return steps
}

func (s *shopper) create(commands ...rules.Command) error {
	id, token, _, err := s.carts.Create(s.Context(), cart.Access{}, "EUR", steps(commands), store.Default)
	s.id, s.access = id, cart.Access{Token: &token}
	return err
}

func (s *shopper) send(a cart.Access, key string, commands ...rules.Command) error {
	_, err := s.carts.Execute(s.Context(), &cart.Request{Cart: s.id, Access: a, Key: key, Steps: steps(commands)})
	return err
}

func (s *shopper) do(commands ...rules.Command) {
	s.Helper()
	s.check(s.send(s.access, "", commands...))
}

func (s *shopper) rejected(reason rules.Reason, commands ...rules.Command) {
	s.Helper()
	if err := s.send(s.access, "", commands...); !errors.Is(err, &rules.Error{Reason: reason}) {
		s.Fatalf("got %v, want %s", err, reason)
	}
}

// want checks the cart, and the calls to the catalog since the last check.
func (s *shopper) want(lines, calls string) {
	s.Helper()
	state, err := s.carts.Read(s.Context(), s.id, s.access, nil)
	s.check(err)
	var v rules.View
	v.Read(s.id, state, rules.DefaultLimits)
	if gotLines, gotCalls := shoptest.Lines(&v), s.catalog.Calls(); gotLines != lines || gotCalls != calls {
		s.Fatalf("got %q after %q, want %q after %q", gotLines, gotCalls, lines, calls)
	}
}

func (s *shopper) takes(want time.Duration, f func()) {
	s.Helper()
	start := time.Now()
	f()
	if time.Since(start) != want {
		s.Fatalf("took %v, want %v", time.Since(start), want)
	}
}

func addOf(sku string, n int64, engraving ...string) rules.Add {
	line := rules.LineRef{SKU: sku}
	for _, text := range engraving {
		line.Options = append(line.Options, rules.Pair{Name: "text", Value: text})
	}
	return rules.Add{Line: line, Quantity: n}
}

func setOf(sku string, n int64) rules.Set {
	return rules.Set{Line: rules.LineRef{SKU: sku}, Quantity: n}
}

func TestWritesUseTheCacheFirst(t *testing.T) {
	withLiveCatalog(t, cart.Options{}, func(s *shopper) {
		s.do(addOf("A", 1), setOf("B", 2), addOf("A", 1))
		s.want("A=2@100 B=2@200", "fetch A B")
		s.check(s.create(addOf("A", 1)))
		s.do(addOf("A", 1), addOf("B", 1))
		s.want("A=2@100 B=1@200", "")

		synctest.Sleep(shoptest.TTL)
		s.catalog.During = shoptest.Hang
		s.takes(0, func() { s.check(s.create(addOf("A", 1))) })
		s.want("A=1@100", "refresh A")
	})
}

func TestFirstWritesLookProductsUp(t *testing.T) {
	withLiveCatalog(t, cart.Options{}, func(s *shopper) {
		s.check(s.create(addOf("A", 1)))
		s.want("A=1@100", "fetch A")
		s.id, s.access = new(rules.CustomerKey).CartID("ann", "EUR", 0), cart.Access{Customer: "ann"}
		s.rejected(rules.Invalid, addOf("GONE", 1))
		s.do(addOf("B", 1))
		s.want("B=1@200", "fetch GONE; fetch B")
	})
}

func TestWritesSucceedWithoutTheShop(t *testing.T) {
	withLiveCatalog(t, cart.Options{}, func(s *shopper) {
		s.catalog.During = shoptest.Hang
		s.takes(500*time.Millisecond, func() { s.do(addOf("A", 1), addOf("GONE", 1)) })
		s.want("A=1 GONE=1", "fetch A GONE")
		s.takes(500*time.Millisecond, func() { s.check(s.create(addOf("B", 1))) })
		s.want("B=1", "fetch B")

		ctx, cancel := context.WithTimeout(s.Context(), 200*time.Millisecond)
		defer cancel()
		s.takes(100*time.Millisecond, func() {
			_, err := s.carts.Execute(ctx, &cart.Request{Cart: s.id, Access: s.access, Steps: []rules.Step{{Command: addOf("A", 1)}}})
			s.check(err)
		})
	})
}

func TestLookupDoesNotHoldTheWriteLock(t *testing.T) {
	withLiveCatalog(t, cart.Options{}, func(s *shopper) {
		s.catalog.During = func(context.Context) error { return s.send(s.access, "", rules.PutCode{Code: "X"}) }
		s.takes(0, func() { s.do(addOf("A", 1)) })
		s.want("A=1@100", "fetch A")
	})
}

func TestRequestsThatNeverCallTheShop(t *testing.T) {
	withLiveCatalog(t, cart.Options{}, func(s *shopper) {
		s.check(s.send(s.access, "key", addOf("A", 5)))
		s.want("A=5@100", "fetch A")
		s.catalog.Forget()
		delete(s.catalog.Products, "A")
		if err := s.send(cart.Access{Token: new(rules.NewToken())}, "", addOf("B", 1)); !errors.Is(err, rules.ErrNotFound) {
			s.Fatal(err)
		}
		s.check(s.send(s.access, "key", addOf("A", 5)))
		s.do(setOf("A", 4), rules.Decrement{Line: rules.LineRef{SKU: "A"}, Quantity: 1})
		s.want("A=3@100", "")
	})
}

func TestStaleListingDoesNotRejectAnAdd(t *testing.T) {
	withLiveCatalog(t, cart.Options{}, func(s *shopper) {
		s.catalog.Products["C"] = rules.Listing{ForSale: true, Quantities: rules.QuantityRule{Max: new(int64(0))}}
		s.rejected(rules.QuantityExceeded, addOf("C", 1))
		s.catalog.Products["C"] = shoptest.At(300)
		s.rejected(rules.QuantityExceeded, addOf("C", 1))
		s.want("", "fetch C")
		synctest.Sleep(shoptest.TTL)
		s.do(addOf("C", 1))
		s.want("C=1@300", "fetch C")
	})
}

func TestAddDoesNotUndoANewerPrice(t *testing.T) {
	withLiveCatalog(t, cart.Options{}, func(s *shopper) {
		s.do(addOf("A", 1))
		// An untrusted price follows the catalog, like one that another node's quote has written.
		s.do(rules.Describe{Line: rules.LineRef{SKU: "A"}, Details: rules.Details{UnitPrice: &rules.Money{Amount: 140, Currency: "EUR"}}})
		s.catalog.Products["A"], s.catalog.During = shoptest.At(150), shoptest.Down
		s.do(addOf("A", 1))
		s.want("A=2@140", "fetch A; fetch A")
		s.catalog.During = nil
		s.do(addOf("A", 1))
		s.want("A=3@150", "fetch A")
	})
}

func TestBackEndPriceDoesNotSpreadWhileTheShopIsDown(t *testing.T) {
	withLiveCatalog(t, cart.Options{}, func(s *shopper) {
		s.catalog.During = shoptest.Down
		gift := addOf("A", 1)
		gift.UnitPrice = &rules.Money{Currency: "EUR"}
		s.check(s.send(cart.Access{Trusted: true}, "", gift))
		s.want("A=1@0", "fetch A")
		s.check(s.send(cart.Access{Trusted: true}, "", addOf("A", 5)))
		s.want("A=6", "fetch A")
	})
}

func TestEveryPriceOfAKeyIsItsOwn(t *testing.T) {
	withLiveCatalog(t, cart.Options{}, func(s *shopper) {
		same := addOf("A", 1)
		same.UnitPrice = &rules.Money{Amount: 100, Currency: "EUR"}
		s.check(s.send(cart.Access{Trusted: true}, "", same))
		s.rejected(rules.Invalid, setOf("A", 2))
	})
}

func TestStockIsSharedByTheLinesThatAnItemMatches(t *testing.T) {
	withLiveCatalog(t, cart.Options{}, func(s *shopper) {
		s.catalog.Products["PEN*"] = rules.Listing{ForSale: true, UnitPrice: 10, Quantities: rules.QuantityRule{Max: new(int64(5))}}
		s.catalog.Products["PEN/gold"] = rules.Listing{ForSale: true, UnitPrice: 90, Quantities: rules.QuantityRule{Max: new(int64(9))}}
		s.do(addOf("PEN", 9, "gold"), addOf("PEN", 2, "Ann"), addOf("PEN", 2))
		s.catalog.Calls()
		s.catalog.Forget() // as on another node
		s.rejected(rules.QuantityExceeded, addOf("PEN", 2, "Bob"))
		s.do(addOf("PEN", 1, "Bob"))
		s.want("PEN=9@90 PEN=2@10 PEN=2@10 PEN=1@10", "fetch PEN/Bob; fetch PEN PEN/Ann PEN/gold")
	})
}

func TestLookupsOfOneWriteShareItsWait(t *testing.T) {
	withLiveCatalog(t, cart.Options{}, func(s *shopper) {
		s.catalog.Products["PEN*"] = rules.Listing{ForSale: true, Quantities: rules.QuantityRule{Max: new(int64(5))}}
		s.do(addOf("PEN", 1, "Ann"))
		s.catalog.Forget()
		s.catalog.During = func(context.Context) error {
			time.Sleep(400 * time.Millisecond)
			s.catalog.During = shoptest.Hang
			return nil
		}
		s.takes(500*time.Millisecond, func() { s.do(addOf("PEN", 1, "Bob")) })
	})
}

func TestShopScope(t *testing.T) {
	withLiveCatalog(t, cart.Options{ShopScope: func(sku string) bool { return strings.HasPrefix(sku, "A") }}, func(s *shopper) {
		s.do(addOf("B", 1), addOf("OTHER", 1), addOf("A", 1))
		s.rejected(rules.Invalid, addOf("AA", 1))
		s.want("B=1 OTHER=1 A=1@100", "fetch A; fetch AA")
	})
}

func TestExtraToken(t *testing.T) {
	withLiveCatalog(t, cart.Options{}, func(s *shopper) {
		if _, _, _, err := s.carts.IssueToken(s.Context(), s.id, s.access, store.Default); err == nil {
			s.Fatal("a token issued another")
		}
		token, _, _, err := s.carts.IssueToken(s.Context(), s.id, cart.Access{Trusted: true}, store.Default)
		s.check(err)
		s.access.Token = &token
		s.do(addOf("A", 1))
		ticket, err := s.carts.Ticket(s.Context(), s.id, s.access, nil)
		s.check(err)
		follower, _, err := s.carts.Follow(s.Context(), s.id, cart.Access{Ticket: &ticket}, nil)
		s.check(err)
		follower.Close()
		merged, err := s.carts.Merge(s.Context(), cart.MergeRequest{Customer: "ann", Guest: s.id, Token: &token})
		s.check(err)
		s.rejected(rules.Merged, addOf("A", 1))
		s.id = merged.Cart
		s.rejected(rules.NotFound, addOf("A", 1))
	})
}

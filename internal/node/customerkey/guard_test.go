package customerkey

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/gossip/replication"
)

// node hears at once what its peers announce.
type node struct {
	*Guard
	announced string
	peers     []*node
	joining   bool
}

func (n *node) Announce(_, value string) error {
	n.announced = value
	return nil
}

func (n *node) Announcements(string) (others []replication.Announcement, complete bool) {
	for _, p := range n.peers {
		if p != n {
			others = append(others, replication.Announcement{Value: p.announced, Region: "eu", Node: "peer"})
		}
	}
	return others, !n.joining
}

func start(key byte) *node {
	n := new(node)
	n.Guard = New(&rules.CustomerKey{key}, n, slog.New(slog.DiscardHandler))
	return n
}

// meet lets nodes hear each other and nobody else, and returns for each whether it serves then: + or -.
func meet(nodes ...*node) (serves string) {
	for range 3 {
		for _, n := range nodes {
			n.peers = nodes
			_ = n.review()
		}
	}
	for _, n := range nodes {
		if _, err := n.Key(); err == nil {
			serves += "+"
		} else {
			serves += "-"
		}
	}
	return serves
}

func TestKeyPrecedence(t *testing.T) {
	for _, keys := range [][2]byte{{1, 2}, {2, 1}} { // whichever wins a tie
		expect := func(what, want string, nodes ...*node) {
			t.Helper()
			if got := meet(nodes...); got != want {
				t.Errorf("keys %v, %s: %s, want %s", keys, what, got, want)
			}
		}
		a, b := keys[0], keys[1]
		expect("all start at once", "-++", start(b), start(a), start(a))

		first, other, successor := start(a), start(b), start(a)
		first.joining = true
		expect("nobody is heard yet", "-", first)
		first.joining = false
		expect("alone", "+", first)
		expect("two come with another key", "--+", other, start(b), first)
		if s := first.Status(); len(s.OtherKeys) != 1 || !strings.Contains(other.Status().Refusal, s.Key) {
			t.Errorf("the statuses are %+v and %+v", s, other.Status())
		}
		expect("the first has gone", "+", other)
		if got := meet(first, other); got != "+-" && got != "-+" {
			t.Errorf("both have served, without carts: %s", got)
		}

		first.recordCarts(true, false)
		expect("one has made carts", "-++", other, first, successor)
		other.recordCarts(true, false)
		expect("both have, and the node that did is replaced", "--", other, successor)
		expect("the other is given the key", "++", start(a), successor)
	}
}

func TestRejectionNamesTheServingKey(t *testing.T) {
	for _, keys := range [][3]byte{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}} {
		first, a, b := start(keys[0]), start(keys[1]), start(keys[2])
		meet(first)
		if got := meet(a, b, first); got != "--+" { // the strangers hear of each other first
			t.Errorf("keys %v: %s", keys, got)
		}
		for _, mismatched := range []*node{a, b} {
			if why := mismatched.Status().Refusal; !strings.Contains(why, first.fingerprint) {
				t.Errorf("keys %v: %s serves, but a stranger says: %s", keys, first.fingerprint, why)
			}
		}
	}
}

// store has a cart of each of some keys, one a page.
type store []byte

func (s store) List(_ context.Context, q cart.Query) ([]cart.Listed, *cart.Position, error) {
	var at int64
	if q.After != nil {
		at = q.After.Updated
	}
	if int(at) == len(s) {
		return nil, nil, nil
	}
	c := cart.Listed{ID: (&rules.CustomerKey{s[at]}).CartID("anna", "EUR", 1), State: rules.Blank("anna", "EUR", time.Now())}
	return []cart.Listed{c}, &cart.Position{Updated: at + 1}, nil
}

func TestStoreDecidesAfterRestart(t *testing.T) {
	for _, test := range []struct {
		store store
		want  string
	}{{store{1}, "+-"}, {store{2}, "-+"}, {store{3}, "--"}, {store{3, 3, 1}, "+-"}, {store{1, 2}, "--"}} {
		a, b := start(1), start(2)
		a.Inspect(t.Context(), test.store)
		b.Inspect(t.Context(), test.store)
		if got := meet(a, b); got != test.want {
			t.Errorf("with carts of the keys %v: %s, want %s", test.store, got, test.want)
		}
	}
}

// counted counts the pages that are read.
type countingStore struct {
	store
	pages int
}

func (c *countingStore) List(ctx context.Context, q cart.Query) ([]cart.Listed, *cart.Position, error) {
	c.pages++
	return c.store.List(ctx, q)
}

func TestStoreOfAnotherKeyIsReadOnce(t *testing.T) {
	n, s := start(1), &countingStore{store: store{2, 2, 2}}
	n.Inspect(t.Context(), s)
	if s.pages = 0; n.Inspect(t.Context(), s) || s.pages != 1 || meet(n) != "-" {
		t.Errorf("the second look reads %d pages: %+v", s.pages, n.Status())
	}
	if !n.Inspect(t.Context(), store{1, 2, 2}) || meet(n) != "+" {
		t.Error("a new cart of its key is not noticed")
	}
}

package customerkey

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/gossip/replication"
)

// node is a Guard with a fake Cluster that delivers its peers' announcements immediately.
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

// meet connects the given nodes with each other only, and lets their guards converge. It returns one character per
// node: + if it serves customers, and - if not.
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
	for _, keys := range [][2]byte{{1, 2}, {2, 1}} { // both orders, so that either key wins a tie
		expect := func(what, want string, nodes ...*node) {
			t.Helper()
			if got := meet(nodes...); got != want {
				t.Errorf("keys %v, %s: got %s, want %s", keys, what, got, want)
			}
		}
		a, b := keys[0], keys[1]
		expect("all start at once", "-++", start(b), start(a), start(a))

		first, other, successor := start(a), start(b), start(a)
		first.joining = true
		expect("no announcements yet", "-", first)
		first.joining = false
		expect("alone", "+", first)
		expect("two nodes join with another key", "--+", other, start(b), first)
		if s := first.Status(); len(s.OtherKeys) != 1 || !strings.Contains(other.Status().Refusal, s.Key) {
			t.Errorf("the statuses are %+v and %+v", s, other.Status())
		}
		expect("the first node has left", "+", other)
		if got := meet(first, other); got != "+-" && got != "-+" {
			t.Errorf("both keys have served without creating carts: got %s, want exactly one to serve", got)
		}

		first.recordCarts(ownCarts)
		expect("one key has created carts", "-++", other, first, successor)
		other.recordCarts(ownCarts)
		expect("both keys have created carts, and the first node is replaced", "--", other, successor)
		expect("the other node gets the same key", "++", start(a), successor)
	}
}

func TestRejectionNamesTheServingKey(t *testing.T) {
	for _, keys := range [][3]byte{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}} {
		first, a, b := start(keys[0]), start(keys[1]), start(keys[2])
		meet(first)
		if got := meet(a, b, first); got != "--+" { // a and b see each other's announcements before that of first
			t.Errorf("keys %v: got %s, want --+", keys, got)
		}
		for _, mismatched := range []*node{a, b} {
			if why := mismatched.Status().Refusal; !strings.Contains(why, first.fingerprint) {
				t.Errorf("keys %v: the rejection does not name the serving key %s: %s", keys, first.fingerprint, why)
			}
		}
	}
}

// fakeStore has one customer cart for each listed key. It returns one cart per page.
type fakeStore []byte

func (s fakeStore) List(_ context.Context, q store.Query) ([]store.Listed, *store.Position, error) {
	var at int64
	if q.After != nil {
		at = q.After.Updated
	}
	if int(at) == len(s) {
		return nil, nil, nil
	}
	c := store.Listed{ID: (&rules.CustomerKey{s[at]}).CartID("anna", "EUR", 1), State: rules.Blank("anna", "EUR", time.Now())}
	return []store.Listed{c}, &store.Position{Updated: at + 1}, nil
}

func TestStoreDecidesAfterRestart(t *testing.T) {
	for _, test := range []struct {
		store fakeStore
		want  string
	}{{fakeStore{1}, "+-"}, {fakeStore{2}, "-+"}, {fakeStore{3}, "--"}, {fakeStore{3, 3, 1}, "+-"}, {fakeStore{1, 2}, "--"}} {
		a, b := start(1), start(2)
		a.Inspect(t.Context(), test.store)
		b.Inspect(t.Context(), test.store)
		if got := meet(a, b); got != test.want {
			t.Errorf("with carts of the keys %v: got %s, want %s", test.store, got, test.want)
		}
	}
}

// countingStore counts the pages that are read from a store.
type countingStore struct {
	fakeStore
	pages int
}

func (c *countingStore) List(ctx context.Context, q store.Query) ([]store.Listed, *store.Position, error) {
	c.pages++
	return c.fakeStore.List(ctx, q)
}

func TestStoreOfAnotherKeyIsReadOnce(t *testing.T) {
	n, s := start(1), &countingStore{fakeStore: fakeStore{2, 2, 2}}
	n.Inspect(t.Context(), s)
	s.pages = 0
	if n.Inspect(t.Context(), s) || s.pages != 1 || meet(n) != "-" {
		t.Errorf("the second inspection read %d pages, want 1 and a rejected key: %+v", s.pages, n.Status())
	}
	if !n.Inspect(t.Context(), fakeStore{1, 2, 2}) || meet(n) != "+" {
		t.Error("a new cart of the node's key was not detected")
	}
}

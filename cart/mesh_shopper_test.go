package cart

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// meshSaves is long enough for a change to be saved in every region that has a database.
const meshSaves = 20 * time.Second

// coldCart returns a guest cart with one unit of A that the regions' databases have, and that no node has in memory. Their change
// logs do not list it. The client belongs to the first region.
func coldCart(t *testing.T, regions ...*meshRegion) *client {
	x := newPeerCart(t, time.Now(), 1)
	for _, r := range regions {
		r.db.put(x.id, x.states[1])
	}
	return x.client(t, regions[0].first())
}

// inventedCart returns a client for a cart that does not exist.
func inventedCart(t *testing.T, s *Service) *client {
	return &client{t: t, s: s, id: rules.NewID(), token: rules.Token{1}}
}

// addAs adds a unit of sku to the cart of a customer, and returns the cart's id and lines.
func addAs(t *testing.T, s *Service, customer, sku string) (id rules.ID, lines string, err error) {
	id, err = s.CustomerCart(t.Context(), customer, "EUR")
	if err != nil {
		return id, "", err
	}
	r, err := s.Execute(t.Context(), &Request{Cart: id, Access: Access{Customer: customer}, Steps: stepsOf([]rules.Command{addN(sku, 1)})})
	if err != nil {
		return id, "", err
	}
	return id, linesOf(r.State), nil
}

// wantAddAs is like addAs, but fails the test unless the cart then has the given lines.
func wantAddAs(t *testing.T, s *Service, customer, sku, want string) rules.ID {
	t.Helper()
	id, lines, err := addAs(t, s, customer, sku)
	if err != nil || lines != want {
		t.Fatalf("add of %s: got %q, %v; want %q", customer, lines, err, want)
	}
	return id
}

// wantLogin merges a guest's cart into that of a customer, and returns the id of the latter.
func wantLogin(guest *client, customer, want string) rules.ID {
	guest.t.Helper()
	r, err := guest.s.Merge(guest.t.Context(), MergeRequest{Customer: customer, Guest: guest.id, Token: &guest.token})
	if err != nil {
		guest.t.Fatalf("login of %s: %v", customer, err)
	}
	if got := linesOf(r.State); got != want {
		guest.t.Fatalf("login of %s: got %q, want %q", customer, got, want)
	}
	return r.Cart
}

func wantErasure(t *testing.T, s *Service, customer string) {
	t.Helper()
	if _, err := s.EraseCustomer(t.Context(), customer, store.Default); err != nil {
		t.Fatalf("erasure of %s: %v", customer, err)
	}
}

// wantStored checks the lines of a cart in the databases of regions.
func wantStored(t *testing.T, id rules.ID, lines string, regions ...*meshRegion) {
	t.Helper()
	for _, r := range regions {
		state := r.db.state(id)
		if state == nil || state.Erased || linesOf(state) != lines {
			t.Errorf("the database of %s has %s, want %q", r.name, dumpOf(state), lines)
		}
	}
}

// wantWithin checks that f takes at most limit on the clock of a synctest bubble.
func wantWithin(t *testing.T, limit time.Duration, what string, f func()) {
	t.Helper()
	began := time.Now()
	f()
	if took := time.Since(began); took > limit {
		t.Errorf("%s took %v, want at most %v", what, took, limit)
	}
}

// replaceNodes replaces all nodes of the region at once, so that its memory is empty. It links them with the given regions.
func (r *meshRegion) replaceNodes(others ...*meshRegion) {
	nodes := len(r.nodes)
	r.destroy()
	r.start(nodes)
	for _, other := range others {
		r.mesh.connect(r, other)
	}
	synctest.Sleep(meshSettles)
}

// evictEverywhere evicts a saved cart at all nodes of the region.
func (r *meshRegion) evictEverywhere(id rules.ID) {
	r.mesh.t.Helper()
	for _, n := range r.nodes {
		evict(r.mesh.t, n.Service, id)
	}
}

// forEachOutage runs test in a synctest bubble, once for each way in which a database can fail.
func forEachOutage(t *testing.T, test func(t *testing.T, outage condition)) {
	for _, outage := range []condition{databaseDead, databaseHung} {
		inBubble(t, string(outage), func(t *testing.T) { test(t, outage) })
	}
}

// inBubble runs a subtest in a synctest bubble.
func inBubble(t *testing.T, name string, test func(t *testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

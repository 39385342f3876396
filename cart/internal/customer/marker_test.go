package customer

import (
	"errors"
	"testing"
	"testing/synctest"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

func (s shop) erase() {
	s.t.Helper()
	if _, err := s.Erase(s.t.Context(), "ann", store.Default, nil); err != nil {
		s.t.Fatal(err)
	}
}

// eraseWithoutMarker leaves what release 0.2.0 stored for an erasure: a tombstone in every currency.
func (s shop) eraseWithoutMarker(generation int) {
	for _, id := range cartIDs(new(rules.CustomerKey), "ann", generation) {
		s.carts.put(id, &crdt.State{Erased: true})
	}
}

func TestErasuresOfBothFormsStayInForce(t *testing.T) {
	s, key := newShop(t), new(rules.CustomerKey)
	for generation, withMarker := range []bool{true, false, true, true} {
		s.logIn(s.newGuest(1))
		if withMarker {
			s.erase()
			s.erase()
		} else {
			s.eraseWithoutMarker(generation)
		}

		for _, currency := range []string{"EUR", "JPY"} {
			want := key.CartID("ann", currency, generation+1)
			if id, err := s.CartID(t.Context(), "ann", currency); err != nil || id != want {
				t.Fatalf("after erasure %d, the cart in %s is %v (%v), want %v", generation, currency, id, err, want)
			}
			if got, err := s.CurrencyOfNew(t.Context(), "ann", want); got != currency {
				t.Fatalf("after erasure %d, the next cart in %s cannot be created: %v", generation, currency, err)
			}
		}
	}
	if _, err := s.CurrencyOfNew(t.Context(), "ann", key.CartID("ann", "JPY", 3)); !errors.Is(err, ErrErased) {
		t.Errorf("creating a cart of an erased generation: got %v, want customer-erased", err)
	}
}

func TestErasureOfAnUnknownCustomerWritesOneRow(t *testing.T) {
	s := newShop(t)
	s.erase()
	s.erase()
	if n := len(s.carts.db.Carts); n != 1 {
		t.Errorf("got %d rows, want 1", n)
	}
}

func TestErasureAfterOneWithoutMarker(t *testing.T) {
	s := newShop(t)
	s.eraseWithoutMarker(0)
	returned := s.logIn(s.newGuest(1))

	s.erase()
	if !s.carts.get(returned).Erased {
		t.Error("the cart of the returning customer was not erased")
	}
}

func TestStraysAreErased(t *testing.T) {
	for name, find := range map[string]func(shop, rules.ID){
		"on arrival":  func(s shop, id rules.ID) { s.Appeared(id, s.carts.get(id)) },
		"by a review": func(s shop, id rules.ID) { s.review(id) },
	} {
		synctest.Test(t, func(t *testing.T) {
			here, there := newShop(t), newShop(t)
			guest := there.newGuest(1)
			stray := there.logIn(guest)
			here.o.Tasks.Go(here.Review)
			here.erase()
			returned := here.logIn(here.newGuest(2))
			here.carts.put(guest, there.carts.get(guest))
			here.carts.put(stray, there.carts.get(stray))
			find(here, stray)
			find(here, returned)
			synctest.Sleep(2 * queueTick)
			if !here.carts.get(stray).Erased || !here.carts.get(guest).Erased {
				t.Errorf("%s: the cart from the other region or its guest cart was not erased", name)
			}
			here.wantUnits(returned, 2)
		})
	}
}

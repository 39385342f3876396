package cart

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
)

// outageNoticed is how long after the start of an outage requests may still wait for the database, or fail.
const outageNoticed = 3 * time.Second

func TestOutageDoesNotSlowOtherRegions(t *testing.T) {
	for _, lostNodes := range []int{0, 1} {
		t.Run(fmt.Sprint(lostNodes, " nodes lost"), func(t *testing.T) {
			forEachOutage(t, func(t *testing.T, outage condition) {
				_, eu, us, _ := startThreeRegions(t, 3)
				eu.db.set(outage)
				for range lostNodes {
					eu.nodes[0].kill()
				}
				synctest.Sleep(2 * outageNoticed) // and announced

				s := us.first()
				wantTakes(t, 0, func() { wantAddAs(t, s, "ann", "A", "A=1") })
				wantTakes(t, 0, func() { wantLogin(create(t, s, addN("B", 1)), "bob", "B=1") })
				wantErasure(t, s, "ann")
				wantWithin(t, meshRoundTrip+2*slowAfter, "a read of an unknown cart", func() {
					_, err := s.Read(t.Context(), rules.NewID(), Access{Trusted: true}, nil)
					wantReason(t, err, rules.NotFound)
				})
				inventedCart(t, s).wantError(rules.NotFound, addN("A", 1))
			})
		})
	}
}

// The cart is saved, so repair does not send it, and no region can pull it from the database.
func TestRegionWithoutDatabaseProvidesCartsFromMemory(t *testing.T) {
	forEachOutage(t, func(t *testing.T, outage condition) {
		_, eu, us, _ := startThreeRegions(t, 3)
		var carts []*client
		for _, n := range eu.nodes { // whichever node leads the slot, the cart may be at another
			for range 2 {
				c := coldCart(t, eu).at(n.Service)
				c.want("A=1")
				carts = append(carts, c)
			}
		}
		eu.db.set(outage)
		synctest.Sleep(meshSettles + outageNoticed)

		for i, c := range carts {
			a := c.access()
			if i%2 == 0 {
				a = Access{Trusted: true}
			}
			if _, err := us.first().Read(t.Context(), c.id, a, nil); err != nil {
				t.Errorf("cart %d: %v", i, err)
			}
		}
	})
}

func TestRegionWithoutDatabaseFetchesColdCarts(t *testing.T) {
	forEachOutage(t, func(t *testing.T, outage condition) {
		_, eu, us, asia := startThreeRegions(t, 3)
		eu.db.set(outage)
		synctest.Sleep(outageNoticed)
		var carts []*client
		for range 10 { // before and after the other regions have learned of the outage
			for _, n := range eu.nodes {
				c := coldCart(t, eu, us, asia).at(n.Service)
				wantWithin(t, 3*meshRoundTrip+50*time.Millisecond, "a cold add", func() { c.do(addN("B", 1)) })
				carts = append(carts, c)
			}
			synctest.Sleep(2 * time.Second)
		}

		eu.db.set(databaseUp)
		synctest.Sleep(meshSaves)
		for _, c := range carts {
			wantStored(t, c.id, "A=1 B=1", eu, us, asia)
		}
	})
}

func TestFetchedCartIsSavedAfterTheOutage(t *testing.T) {
	forEachOutage(t, func(t *testing.T, outage condition) {
		m, eu, us, asia := startThreeRegions(t, 3)
		eu.db.set(outage)
		synctest.Sleep(outageNoticed)
		c := coldCart(t, us).at(eu.first()) // eu has not pulled it
		c.do(addN("B", 1))
		m.cut(eu, us)
		m.cut(eu, asia)

		eu.db.set(databaseUp)
		synctest.Sleep(meshSaves)
		wantStored(t, c.id, "A=1 B=1", eu)
	})
}

// The other regions may lack a cart that only this region's database has.
func TestRegionWithoutDatabaseDeniesNoGuestCart(t *testing.T) {
	forEachOutage(t, func(t *testing.T, outage condition) {
		_, eu, _, _ := startThreeRegions(t, 3)
		c := coldCart(t, eu)
		eu.db.set(outage)
		synctest.Sleep(outageNoticed)
		c.wantError(rules.Unavailable, addN("B", 1))
		_, err := eu.first().Read(t.Context(), c.id, Access{Trusted: true}, nil)
		wantReason(t, err, rules.Unavailable)
	})
}

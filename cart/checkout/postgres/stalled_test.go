package postgres

import (
	"bytes"
	"strings"
	"sync"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/internal/testutil/pgtest"
)

// A sale is one batch. If only its first part arrives, the session holds locks but is not idle, so none of the server's
// timeouts apply.
func TestHalfSentSaleDoesNotBlockTheCheckout(t *testing.T) {
	for _, route := range []string{"direct", "pooler"} {
		t.Run(route, func(t *testing.T) {
			server := startServer(t)
			url := strings.Replace(server.URL, "cartd@", "shop@", 1)
			execute(t, server.URL, "CREATE ROLE shop LOGIN; GRANT ALL ON SCHEMA public TO shop") // no right to signal other roles
			if route == "pooler" {
				url = server.Bouncer(t, "pool_mode=transaction").URL("postgres")
			}
			freezer := pgtest.NewFreezer(t, url)
			live, dead := open(t, url, Options{}), open(t, freezer.URL, Options{})
			offer := ledgertest.Fresh("ann")
			live.Open(offer)

			lost := offer.Sale
			lost.OrderID = "never-committed"
			frozen := freezer.FreezeBefore(func(m pgtest.Message) bool { return bytes.Contains(m.Body, []byte(lost.OrderID)) })
			var selling sync.WaitGroup
			defer selling.Wait()
			defer freezer.Thaw()
			selling.Go(func() {
				if _, _, err := dead.l.Sell(t.Context(), lost); err == nil {
					t.Error("the frozen node reports a sale")
				}
			})
			select {
			case <-frozen:
			case <-time.After(time.Minute):
				t.Fatal("the node did not send the sale")
			}
			live.await("the checkout is locked", func() bool {
				free, err := pgtest.Count(server.URL, "(SELECT FROM cartd_ledger_checkouts FOR UPDATE SKIP LOCKED) AS free")
				return err == nil && free == 0
			})

			for deadline := time.Now().Add(6 * time.Second); ; {
				head, _, err := live.l.Sell(t.Context(), offer.Sale)
				if err == nil {
					live.Equal("state", head.State, checkout.Completed)
					break
				}
				if time.Now().After(deadline) {
					t.Fatalf("the checkout is still locked: %v", err)
				}
			}
			freezer.Thaw()
			selling.Wait()
			row, err := live.l.Get(t.Context(), offer.Row.ID)
			live.Check(err)
			live.Equal("order id", row.OrderID, offer.Sale.OrderID)
			dead.Equal("sales", dead.stats().Uncleared, int64(1))
		})
	}
}

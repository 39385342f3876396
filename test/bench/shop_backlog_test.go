//go:build release && linux

package bench

import (
	"fmt"
	"net/http"
	"time"

	"cartd/cart/checkout"
	"cartd/test/internal/harness"
)

// backlogSize returns how many calls keep the small back end busy for 30% of the crowd's arrivals.
func backlogSize() int64 { return smallPool.workers * int64(*benchDuration*3/10/smallPool.callTime) }

func (s *shopSite) prepareWebhooks() (due time.Time) {
	s.prepareBacklog("/complete")
	return time.Now()
}

func (s *shopSite) preparePaymentChecks() (due time.Time) {
	s.prepareBacklog("/pay")
	return time.Now().Add(checkout.MinWatchInterval)
}

// prepareBacklog posts an action to new checkouts, and stops the node. Its next start finds the backlog, as after an outage.
func (s *shopSite) prepareBacklog(action string) {
	s.backEnd.preparing.Store(true)
	defer s.backEnd.preparing.Store(false)
	s.startNode()
	node := s.nodes[0]
	asBackEnd := []string{"Authorization", s.bearer()}
	cart := fmt.Sprintf(`{"currency":"EUR","line_items":[{"sku":%q}]}`, shopSKUs[0])
	total := harness.ExpectedTotal(harness.ShopPrice + harness.ShopShipping)
	for range backlogSize() {
		u := harness.PurchaseOf(harness.Expect(s.tb, http.StatusCreated, node, "POST", "/v1/carts", cart, asBackEnd...))
		opened := harness.Expect(s.tb, http.StatusCreated, node, "POST", u.Path()+"/checkout", total, append(u.Opening, asBackEnd...)...)
		harness.Expect(s.tb, http.StatusOK, node, "POST", "/v1/checkouts/"+opened.Cart.ID+action, "{}", asBackEnd...)
	}
	node.Terminate()
}

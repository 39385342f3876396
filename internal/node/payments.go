package node

import (
	"context"
	"time"

	"cartd/api"
	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/internal/backend"
	"cartd/internal/ops/status"
)

// payments holds a node's payment service and its client of the shop's payment endpoint. Both are nil without that endpoint.
type payments struct {
	service *payment.Service
	client  *backend.Payments
}

// startPayments starts the payment service. It returns the service, or nil if the node has no payment endpoint or no ledger.
// It must follow startSales.
func (n *Node) startPayments() *payment.Service {
	c, p := n.config.Shop, &n.payments
	o := backend.Options{URL: c.PaymentURL, Secrets: func() [][]byte { return *n.secrets.Load() }, Logger: n.log}
	checkPage := c.AllowHTTP.CheckURL
	if c.hasTestBank() {
		o.URL, o.Secrets = c.Sample.PaymentURL, n.shopSecrets
		checkPage = func(string) error { return nil } // the page is on this node, under whichever name the browser has used
	}
	if o.URL == "" || n.sales.ledger == nil {
		return nil
	}
	p.client = backend.NewPayments(o, backend.PaymentOptions{CheckoutJSON: api.CheckoutJSON, CheckPage: checkPage})
	n.onStop(stopTimeout, func(context.Context) error {
		p.client.Close()
		return nil
	})
	p.service = payment.New(payment.Options{Checkouts: n.sales.checkouts.Load(), Ledger: n.sales.ledger, Endpoint: p.client, Logger: n.log})
	n.background(p.service.Run)
	return p.service
}

// hasTestBank reports whether the sample shop takes the node's payments.
func (s Shop) hasTestBank() bool { return s.Sample != nil && s.Sample.PaymentURL != "" }

// shutdownTimeout returns how long a stopping server waits for its requests.
func (n *Node) shutdownTimeout() time.Duration {
	if n.config.Shop.PaymentURL != "" {
		return payment.RequestTimeout + time.Second
	}
	return stopTimeout
}

// maxListedRefunds is how many refunds the status lists.
const maxListedRefunds = 100

// listRefunds reads the refunds that are owed or withheld. It makes no ledger call if there are none.
func (s *sales) listRefunds(ctx context.Context, counts checkout.WatchStats) {
	if counts.Refunds+counts.Withheld == 0 {
		s.refunds.Store(nil)
		return
	}
	if refunds, err := s.ledger.OpenRefunds(ctx, maxListedRefunds); err == nil {
		s.refunds.Store(&refunds)
	}
}

// watchStatus returns the state of the watched payments and their refunds.
func (n *Node) watchStatus() status.Watches {
	var w status.Watches
	if service := n.payments.service; service != nil {
		s := service.Stats()
		w.HasEndpoint, w.Refunded, w.RefundsFailed, w.RefundsWithheld = true, s.Refunded, s.RefundsFailed, s.RefundsWithheld
	}
	if counts := n.sales.counts.Load(); counts != nil {
		c := counts.Watches
		w.Live, w.Owed, w.OldestOwed, w.Withheld = c.Live, c.Refunds, c.OldestRefund, c.Withheld
		w.Processing, w.OldestUnaccepted = c.ProcessingRefunds, c.OldestUnaccepted
	}
	if refunds := n.sales.refunds.Load(); refunds != nil {
		for _, r := range *refunds {
			w.Refunds = append(w.Refunds, status.Refund{
				Checkout: r.Checkout.String(), Attempt: r.Attempt, Reference: r.Reference, Since: r.Since, Withheld: r.Withheld,
				Processing: r.Processing,
			})
		}
	}
	return w
}

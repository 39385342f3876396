package node

import (
	"context"
	"time"

	"cartd/api"
	"cartd/internal/backend"
	"cartd/internal/engine/payment"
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

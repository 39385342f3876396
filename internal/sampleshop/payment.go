package sampleshop

import (
	"context"
	"errors"
	"net/url"
	"strings"

	"cartd/api/shop"
)

// returnField is the field of pay in which a page names itself. A real shop would know the URLs of its own pages.
const returnField = "return_url"

// referencePrefix starts the references of the test bank.
const referencePrefix = "test_"

// servePayment implements the payment endpoint. The ledger may have been used with a real endpoint, whose payments must not fail
// for being unknown here.
func (s *Shop) servePayment(_ context.Context, q shop.PaymentRequest) (shop.PaymentResponse, error) {
	if q.Action != shop.ActionCreate && !strings.HasPrefix(q.Reference, referencePrefix) {
		return shop.PaymentResponse{}, errors.New("the payment is not from the test bank; set --payment-url to end it")
	}
	return s.pay(q), nil
}

func (s *Shop) pay(q shop.PaymentRequest) shop.PaymentResponse {
	if q.Action == shop.ActionCreate {
		return s.createPayment(q).response()
	}
	p, known := s.bank.update(q.Reference, func(p *payment) { p.act(q.Action) })
	if !known {
		return shop.PaymentResponse{State: shop.PaymentFailed, Message: "The test bank no longer knows this payment. Please pay again."}
	}
	return p.response()
}

// createPayment puts the bank's page on the site of the shopper's page, which is the only one that the browser is known to reach.
func (s *Shop) createPayment(q shop.PaymentRequest) payment {
	p := payment{state: shop.PaymentOpen, amount: q.Amount + " " + q.Checkout.Total.Currency}
	if q.Checkout.Total.Amount == 0 {
		p.state = shop.PaymentPaid
	}
	if q.Fields[returnField] == "" {
		return s.bank.create(p, s.url)
	}
	page, err := url.Parse(q.Fields[returnField])
	isWeb := err == nil && (page.Scheme == "http" || page.Scheme == "https")
	if !isWeb || page.Host == "" {
		return payment{state: shop.PaymentFailed, message: "The field " + returnField + " must be the URL of a page of this node."}
	}
	query := page.Query()
	query.Set("cartd_checkout", q.CheckoutID)
	p.back = &url.URL{Path: "/" + strings.TrimLeft(page.Path, "/"), RawQuery: query.Encode()} // "//" would name another host
	return s.bank.create(p, page.Scheme+"://"+page.Host)
}

func (p payment) response() shop.PaymentResponse {
	r := shop.PaymentResponse{State: p.state, Reference: p.reference}
	switch p.state {
	case shop.PaymentOpen:
		r.URL = p.page
	case shop.PaymentPaid:
		r.OrderID = p.order
	case shop.PaymentFailed:
		r.Message = p.message
	}
	return r
}

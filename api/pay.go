package api

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"github.com/go-chi/chi/v5"
	"golang.org/x/time/rate"

	"cartd/api/internal/clientlimit"
	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/rules"
)

// Limits on the fields of a request to pay.
const (
	maxPayFields     = 20
	maxPayFieldName  = 255  // bytes
	maxPayFieldValue = 4096 // bytes
)

// paymentWriteTime is how long the response to pay or settle may take to write after [payment.RequestTimeout].
const paymentWriteTime = 5 * time.Second

var errNoPaymentEndpoint = &rules.Error{
	Reason: checkout.Unavailable,
	Detail: "this node has no payment endpoint; an operator must set --payment-url",
}

// payers identifies the callers of pay, and limits the attempts that they start.
type payers struct {
	clients   clientlimit.Finder
	forwarded bool // requests come from other nodes, so the client's address is unknown
	perDay    int
	quota     *clientlimit.Quota
	counter   limitCounter
	warning   rate.Sometimes
}

func newPayers(o Options) *payers {
	return &payers{
		clients: newClientFinder(o.Guard), forwarded: o.Relayed != nil, perDay: o.Guard.DailyPayments,
		quota: clientlimit.NewQuota(o.Guard.DailyPayments, day), counter: newLimitCounter(o.Metrics, "payments"),
		warning: rate.Sometimes{Interval: time.Minute},
	}
}

// shopperAddress returns the IP address of the shopper, or the zero address if a server sent r.
func (p *payers) shopperAddress(c *caller, r *http.Request) netip.Addr {
	if c.hasKey() || p.forwarded {
		return netip.Addr{}
	}
	return p.clients.Addr(r)
}

// quotaOf returns the quota that r counts against, which is nil for a back end, and the caller's key in it.
func (p *payers) quotaOf(c *caller, r *http.Request) (*clientlimit.Quota, netip.Addr) {
	switch {
	case !c.limited(r):
		return nil, netip.Addr{}
	case c.actsForShopper():
		return p.quota, c.shopperAddr(r)
	}
	return p.quota, clientlimit.Network(p.clients.QuotaAddr(r), clientlimit.SiteBits)
}

// payCheckout starts or continues a payment through the shop's payment endpoint.
func (s *Server) payCheckout(w http.ResponseWriter, r *http.Request) {
	s.servePayment(w, r, func(ctx context.Context, id checkout.ID, c *caller) (payment.Result, error) {
		p, err := newParser(r)
		if err != nil {
			return payment.Result{}, err
		}
		fields := p.payFields()
		if err := p.finish(nil, s.service.Limits()); err != nil {
			return payment.Result{}, err
		}
		quota, client := s.payers.quotaOf(c, r)
		wait := quota.Wait(client, 1, time.Now())
		result, err := s.payments.Pay(ctx, payment.Request{
			Checkout: id, Access: c.access(), Fields: fields, ClientAddress: s.payers.shopperAddress(c, r), OverQuota: wait > 0,
		})
		if result.Started {
			quota.Charge(client, 1, time.Now())
		}
		if errors.Is(err, payment.ErrOverQuota) {
			err = s.rejectPayer(c, r, client, wait)
		}
		return result, err
	})
}

// rejectPayer returns the problem for a caller that has used up its daily payments.
func (s *Server) rejectPayer(c *caller, r *http.Request, client netip.Addr, wait time.Duration) *problem {
	p := s.payers
	limit := " can start " + strconv.Itoa(p.perDay) + " payments per day"
	if c.actsForShopper() {
		return p.counter.reject(wait, "daily limit reached: a shopper"+limit)
	}
	s.sharing.observe(r, p.clients.QuotaAddr(r))
	p.warning.Do(func() { s.warnOfDailyLimit(client, "--daily-payments") })
	return p.counter.reject(wait, "daily limit reached: without an API key, an IP address"+limit)
}

// settleCheckout checks the payments of a checkout with the shop's payment endpoint.
func (s *Server) settleCheckout(w http.ResponseWriter, r *http.Request) {
	s.servePayment(w, r, func(ctx context.Context, id checkout.ID, c *caller) (payment.Result, error) {
		return s.payments.Settle(ctx, id, c.access())
	})
}

// paymentAction calls the payment service, which applies its own timeout.
type paymentAction func(context.Context, checkout.ID, *caller) (payment.Result, error)

// servePayment performs act on the checkout in r's path, and responds with the result.
func (s *Server) servePayment(w http.ResponseWriter, r *http.Request, act paymentAction) {
	result, err := s.performPayment(w, r, act)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	b := appendString(append(make([]byte, 0, 2<<10), `{"status":`...), string(result.Outcome))
	if result.URL != "" {
		b = appendString(append(b, `,"url":`...), result.URL)
	}
	if result.Message != "" {
		b = appendString(append(b, `,"message":`...), result.Message)
	}
	b = appendCheckout(append(b, `,"checkout":`...), callerOf(w).visibleCheckout(result.Checkout))
	writeJSON(w, r, http.StatusOK, append(b, '}'))
}

func (s *Server) performPayment(w http.ResponseWriter, r *http.Request, act paymentAction) (payment.Result, error) {
	if _, _, err := singleHeader(r, "Cart-Token"); err != nil {
		return payment.Result{}, err
	}
	switch {
	case s.checkouts == nil:
		return payment.Result{}, errNoLedger
	case s.payments == nil:
		return payment.Result{}, errNoPaymentEndpoint
	}
	// A slow upload may have used up part of the server's write timeout. If this call fails, that timeout stays.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(payment.RequestTimeout + paymentWriteTime))
	id, _ := checkout.ParseID(chi.URLParam(r, "checkout_id")) // a malformed ID becomes zero and is handled like an unknown ID
	return act(r.Context(), id, callerOf(w))
}

// payFields parses the optional CheckoutPay body.
func (p *parser) payFields() map[string]string {
	if p.Empty() {
		return nil
	}
	fields := make(map[string]string)
	p.Fields([]string{"fields"}, func(string) {
		p.Object(func(name string) {
			fields[name] = p.Text()
			switch {
			case name == "" || len(name) > maxPayFieldName:
				p.Invalid("a field's name must have 1 to %d bytes", maxPayFieldName)
			case len(fields[name]) > maxPayFieldValue:
				p.Invalid("the value is longer than %d bytes", maxPayFieldValue)
			}
		})
		if len(fields) > maxPayFields {
			p.Invalid("there are %d fields; at most %d are allowed", len(fields), maxPayFields)
		}
	})
	return fields
}

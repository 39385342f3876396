package payment_test

import (
	"fmt"
	"sync"

	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
)

// The payment methods of the provider.
const (
	card     = "card"     // can be canceled until it is paid
	wallet   = "wallet"   // takes the money in the first call for its status after the shopper's approval, and cannot be canceled
	transfer = "transfer" // stays open after a cancellation
	invoice  = "invoice"  // is paid at once, and the endpoint keeps no record of a refund
	refused  = "refused"  // is not created

	trustedDebit = "trusted debit" // is reported as paid while it is processing, except to a refund
)

// attemptID identifies a payment attempt.
type attemptID struct {
	checkout checkout.ID
	number   int
}

func (a attemptID) key() string { return checkout.PaymentKey(a.checkout.String(), a.number) }

func (a attemptID) reference() string { return "ref_" + a.key() }

func (a attemptID) url() string { return "https://bank.example/" + a.key() }

// charge is a payment in the provider's books.
type charge struct {
	method   string
	state    payment.State
	approved bool // the shopper has approved a payment with the method wallet
	captured bool // it has taken money
	refunded bool
	givenUp  bool // a reply has allowed the node to fail the attempt

	broken         bool // every call for it fails
	slowRefund     bool // a refund leaves it processing
	saidProcessing bool
}

func (c *charge) capture() { c.state, c.captured = payment.Paid, true }

// provider is the shop's endpoint together with its payment provider.
type provider struct {
	mu      sync.Mutex
	charges map[attemptID]*charge
	creates []payment.Call
}

func newProvider() *provider { return &provider{charges: make(map[attemptID]*charge)} }

func (p *provider) handle(call payment.Call) (payment.Reply, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	id := attemptID{call.CheckoutID, call.Attempt}
	if call.Action == payment.Create {
		p.createLocked(id, call)
		call.Reference = id.reference()
	}
	c := p.charges[id]
	if c == nil || call.Reference != id.reference() || call.IdempotencyKey != id.key() {
		panic(fmt.Sprintf("a call for an unknown payment: %+v", call))
	}
	if c.broken {
		return payment.Reply{}, errNetwork
	}
	reply := payment.Reply{State: c.act(call.Action), Reference: call.Reference}
	switch {
	case reply.State == payment.Paid:
		reply.OrderID = fmt.Sprint("order-", call.Attempt)
	case reply.State == payment.Processing:
		c.saidProcessing = true
	case reply.State == payment.Failed:
		reply.Message, c.givenUp = "Declined.", true
	case reply.State == payment.Open && call.Action == payment.Cancel:
		c.givenUp = true
	case reply.State == payment.Open:
		reply.URL = id.url()
	}
	return reply, nil
}

func (p *provider) createLocked(id attemptID, call payment.Call) {
	p.creates = append(p.creates, call)
	if p.charges[id] != nil {
		return
	}
	c := &charge{method: call.Fields["method"], state: payment.Open}
	switch c.method {
	case invoice:
		c.capture()
	case refused:
		c.state = payment.Failed
	}
	p.charges[id] = c
}

// act applies an action, and returns the state for the reply.
func (c *charge) act(action payment.Action) payment.State {
	cancelsPage := action == payment.Cancel && c.state == payment.Open
	switch {
	case c.method == trustedDebit && c.state == payment.Processing && action != payment.Refund:
		return payment.Paid
	case action == payment.Status && c.state == payment.Open && c.approved:
		c.capture()
	case cancelsPage && c.method == wallet, action == payment.Refund && c.method == invoice:
		return payment.Failed
	case cancelsPage && c.method != transfer:
		c.state = payment.Failed
	case action == payment.Refund && c.state == payment.Paid && c.slowRefund:
		c.state = payment.Processing
	case action == payment.Refund && c.state == payment.Paid:
		c.state, c.refunded = payment.Failed, true
	}
	return c.state
}

// update changes a payment as the shopper or the provider does.
func (p *provider) update(id attemptID, change func(*charge)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(p.charges[id])
}

// expireTransfers closes the pages that a node cannot cancel.
func (p *provider) expireTransfers() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.charges {
		if c.method == transfer {
			decline(c)
		}
	}
}

// get returns a copy of a payment, or the zero value.
func (p *provider) get(id attemptID) charge {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.charges[id]; c != nil {
		return *c
	}
	return charge{}
}

// The following functions are changes for [provider.update].

func breakDown(c *charge) { c.broken = true }

func repair(c *charge) { c.broken = false }

func payOnPage(c *charge) {
	switch {
	case c.state != payment.Open:
	case c.method == wallet:
		c.approved = true
	default:
		c.capture()
	}
}

// process leaves a wallet alone, because only a call for its status can lead to a charge.
func process(c *charge) {
	if c.state == payment.Open && c.method != wallet {
		c.state = payment.Processing
	}
}

// move returns a change that applies only to a payment in the state from.
func move(from, to payment.State) func(*charge) {
	return func(c *charge) {
		switch {
		case c.state != from, c.refunded:
		case to == payment.Paid:
			c.capture()
		default:
			c.state = to
		}
	}
}

var (
	decline      = move(payment.Open, payment.Failed)
	succeed      = move(payment.Processing, payment.Paid)
	bounce       = move(payment.Processing, payment.Failed)
	succeedLater = move(payment.Failed, payment.Paid) // some providers reverse a failure, and notify the shop
)

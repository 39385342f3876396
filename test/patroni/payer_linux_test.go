//go:build release

package patroni

import (
	"context"
	cryptorand "crypto/rand"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"cartd/api/client"
	bank "cartd/api/shop"
	"cartd/internal/base/retry"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// habits are the ways in which payers get to their orders. Only paysTwice needs a refund.
var habits = []func(*payer){
	(*payer).paysAndReturns, (*payer).paysAndReturns, (*payer).paysAndReturns, (*payer).paysAndReturns,
	(*payer).paysAndLeaves, (*payer).isDeclinedFirst, (*payer).abandonsFirst, (*payer).paysSlowly, (*payer).paysLate, (*payer).paysTwice,
}

// payer is a guest who buys one cart with its token. Its methods return early once the test has ended or failed.
type payer struct {
	t        *testing.T
	ctx      context.Context
	random   *rand.Rand
	provider *harness.Provider
	region   *harness.Cluster

	cart     harness.Response
	headers  []string
	checkout string // the path of the latest one
}

func (p *payer) run(habit func(*payer)) {
	p.cart = p.send("POST", "/v1/carts", harness.TwoTees)
	p.headers = []string{"Cart-Token", p.cart.Cart.Token, "Cart-Context", p.cart.Header.Get("Cart-Context")}
	habit(p)
}

func (p *payer) paysAndLeaves() { p.finishPage(harness.PayByCard, bank.PaymentPaid) }

func (p *payer) paysAndReturns() {
	p.paysAndLeaves()
	if result := p.call("/settle", ""); p.active() && result.Status != "completed" {
		p.t.Errorf("%s is paid, but its status is %s", p.checkout, result.Status)
	}
}

func (p *payer) isDeclinedFirst() {
	p.finishPage(harness.PayByCard, bank.PaymentFailed)
	p.call("/settle", "")
	p.paysAndReturns()
}

func (p *payer) abandonsFirst() {
	p.getPage(harness.PayByCard)
	p.awaitFailure()
	p.paysAndReturns()
}

// paysSlowly has a payment that is processing until after the expiry.
func (p *payer) paysSlowly() {
	page := p.finishPage(harness.PayByCard, bank.PaymentProcessing)
	retry.Sleep(p.ctx, checkoutTTL+time.Second)
	p.provider.Move(page, bank.PaymentProcessing, bank.PaymentPaid)
}

// paysLate pays after the nodes have given up on the attempt.
func (p *payer) paysLate() {
	page := p.getPage(harness.PayByTransfer)
	p.awaitFailure()
	p.provider.Move(page, bank.PaymentOpen, bank.PaymentPaid)
}

func (p *payer) paysTwice() {
	first := p.getPage(harness.PayByTransfer)
	p.paysAndLeaves()
	p.provider.Move(first, bank.PaymentOpen, bank.PaymentPaid)
}

// finishPage moves a payment to a state, and returns its page. It starts over if a node has canceled the page first.
func (p *payer) finishPage(body string, to bank.PaymentState) (page string) {
	for p.active() {
		page = p.getPage(body)
		p.pause()
		if p.provider.Move(page, bank.PaymentOpen, to) {
			break
		}
	}
	return page
}

// getPage returns the page of a pending payment. It opens another checkout if the latest has expired.
func (p *payer) getPage(body string) string {
	for p.active() {
		if p.checkout == "" {
			p.checkout = "/v1/checkouts/" + p.send("POST", "/v1/carts/"+p.cart.Cart.ID+"/checkout", "").Cart.ID
		}
		switch result := p.call("/pay", body); result.Status {
		case "action-required":
			return *result.URL
		case "closed":
			p.checkout = ""
		case "completed":
			p.t.Errorf("%s is completed without a payment", p.checkout)
		default:
			p.pause()
		}
	}
	return ""
}

// awaitFailure waits until a scheduled check has failed the pending attempt.
func (p *payer) awaitFailure() {
	for p.active() {
		var c client.Checkout
		p.decode(p.send("GET", p.checkout, ""), &c)
		if c.Payment != nil && c.Payment.State == "failed" {
			return
		}
		retry.Sleep(p.ctx, 2*time.Second)
	}
}

func (p *payer) call(route, body string) (result client.PaymentResult) {
	p.decode(p.send("POST", p.checkout+route, body), &result)
	return result
}

func (p *payer) decode(a harness.Response, into any) {
	if err := json.Unmarshal(a.Body, into); err != nil && p.active() {
		p.t.Errorf("%v: %s", err, a.Body)
	}
}

// send retries a request at random nodes of the payer's region until it succeeds.
func (p *payer) send(method, path, body string) harness.Response {
	headers := append([]string{"Idempotency-Key", cryptorand.Text()}, p.headers...)
	for p.active() {
		a, err := p.region.Node(p.random.IntN(2)).Call(method, path, body, headers...)
		// An attempt whose request was interrupted blocks the cart's next checkout until a scheduled check fails it.
		temporary := err != nil || a.Status == http.StatusServiceUnavailable || a.Problem.Type == "/problems/payment-pending"
		switch {
		case temporary:
			p.pause()
		case a.Status >= http.StatusMultipleChoices:
			p.t.Errorf("%s %s: %d %s", method, path, a.Status, a.Body)
		default:
			return a
		}
	}
	return harness.Response{}
}

func (p *payer) pause() { retry.Sleep(p.ctx, testutil.Duration(p.random, 2*time.Second)) }

func (p *payer) active() bool { return p.ctx.Err() == nil && !p.t.Failed() }

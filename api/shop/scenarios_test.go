package shop_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/api/shop"
)

// A scenario is an entry of testdata/payments.json, which clients/js/test/server-scenarios.test.js runs too. It starts
// with a cart that has two checkouts: "first" for one mug, and "second" for two. If it has a Hold, another cart has
// the checkout "rival" for one mug.
type scenario struct {
	Name           string
	Price          json.RawMessage // of a mug; 1400 if absent, and none if null. If it is 0 or null, there is no provider.
	WithoutCapture bool            // the provider has no Capture method
	Hold           string          // "line": only two mugs can be sold; "code": all checkouts have one single-use code
	Steps          []scenarioStep
	Sold           string       // the checkout that is completed in the end, if any
	Payments       []shop.State // the provider's payments in the end, oldest first
}

type scenarioStep struct {
	// Do is one of:
	//   - pay, resume, cancel: call the helper
	//   - webhook: resume Payment
	//   - change: move Payment to the state To, as a shopper or a bank does
	//   - post: send Body to Path below the checkout, as the shop's staff might
	//   - manage: report the checkout's latest attempt as managed from now on
	//   - wait: let a minute pass
	//   - expire: let the checkouts expire
	Do       string
	Checkout string // "first" if absent
	Payment  int    // counts the provider's payments from 1
	To       shop.State
	Path     string
	Body     json.RawMessage

	Card     shop.State        // the state of a payment after its confirmation
	Provider map[string]effect // replaces methods during this call
	Times    int               // the number of concurrent calls

	BeforeConfirm *scenarioStep // performed when this call is about to confirm its payment

	Want     string // an outcome, "unknown" or "error"
	SoldBy   string
	Refunded bool
	WaitsFor string // the checkout that is being paid, if it is another one
	OrderID  string // if it is not the helper's

	Available       int64 // the mugs that are left, for "unavailable"
	PaymentsPending bool

	Attempt  string       // the state of the checkout's payment afterward, or "none"
	Payments []shop.State // the provider's payments afterward
}

// An effect replaces a provider's method. The zero value accepts the call and does nothing.
type effect struct {
	To    shop.State
	Fails bool
}

func TestScenarios(t *testing.T) {
	file, err := os.ReadFile("testdata/payments.json")
	must(err)
	decoder := json.NewDecoder(bytes.NewReader(file))
	decoder.DisallowUnknownFields()
	var scenarios []scenario
	must(decoder.Decode(&scenarios))

	// A bubble has no subtests, and a node for each scenario would be slow.
	withCartd(t, func(t *testing.T, server *cartd) {
		for _, sc := range scenarios {
			runScenario(t, server, sc)
		}
	})
}

// scenarioRun is the state of a scenario.
type scenarioRun struct {
	scenario
	t        *testing.T
	server   *cartd
	bank     *bank
	payments *shop.Payments
	ids      map[string]string // of the checkouts, by name
	managed  map[string]int    // the managed attempt, by checkout ID
}

func runScenario(t *testing.T, server *cartd, sc scenario) {
	price := euros(1400)
	if string(sc.Price) == "null" {
		price = nil
	} else if sc.Price != nil {
		must(json.Unmarshal(sc.Price, &price.Amount))
	}
	holdsOf := func(mugs client.LineItem) []client.HoldInput { return sc.holds(sc.Name, mugs) }
	ids := server.openCheckoutsWith(2, price, holdsOf)
	r := scenarioRun{sc, t, server, newBank(), server.payments(), map[string]string{"first": ids[0], "second": ids[1]}, map[string]int{}}
	if sc.Hold != "" {
		r.ids["rival"] = server.openCheckoutsWith(1, price, holdsOf)[0]
	}
	r.payments.HTTP = managedAttempts{server, r.managed}
	r.payments.OrderID = func(_ context.Context, c *client.Checkout) (string, error) { return "order-" + c.ID, nil }

	for i, step := range sc.Steps {
		id := r.ids[cmp.Or(step.Checkout, "first")]
		r.perform(i+1, step, id)
		if step.Payments != nil && !slices.Equal(r.bank.states(), step.Payments) {
			t.Errorf("%s, step %d: the payments are %v, want %v", sc.Name, i+1, r.bank.states(), step.Payments)
		}
		if state := attemptState(r.read(id)); step.Attempt != "" && state != step.Attempt {
			t.Errorf("%s, step %d: the attempt is %s, want %s", sc.Name, i+1, state, step.Attempt)
		}
	}
	r.checkEnd()
}

const singleUseCode = "ONCE"

// holds returns the holds of a checkout for mugs. Runs share a ledger, so each needs its own key.
func (sc scenario) holds(key string, mugs client.LineItem) []client.HoldInput {
	switch sc.Hold {
	case "line":
		return []client.HoldInput{{Key: key, Quantity: int64(mugs.Quantity), Limit: 2, LineItemID: &mugs.ID}}
	case "code":
		return []client.HoldInput{{Key: key, Quantity: 1, Limit: 1, DiscountCode: new(singleUseCode)}}
	}
	return nil
}

func (r scenarioRun) perform(number int, step scenarioStep, id string) {
	switch step.Do {
	case "change":
		r.bank.set(r.bank.payment(step.Payment), step.To)
	case "post":
		r.post(id, step.Path, step.Body)
	case "manage":
		r.managed[id] = r.read(id).Payment.Attempt
	case "wait":
		<-time.After(time.Minute)
	case "expire":
		<-time.After(checkoutTTL)
	default:
		var calls sync.WaitGroup
		for range max(step.Times, 1) {
			calls.Go(func() {
				result, err := r.call(number, step, id)
				if got, want := summarize(result, err), r.expected(step, id); got != want {
					r.t.Errorf("%s, step %d: got %+v and error %v, want %+v", r.Name, number, got, err, want)
				}
			})
		}
		calls.Wait()
	}
}

func (r scenarioRun) call(number int, step scenarioStep, id string) (shop.Result, error) {
	beforeConfirm := func() {
		if step.BeforeConfirm != nil {
			r.perform(number, *step.BeforeConfirm, id)
		}
	}
	var provider shop.Provider
	if r.Price == nil {
		provider = scripted{r.bank.card(step.Card), step.Provider, beforeConfirm}
	}
	if r.WithoutCapture {
		provider = struct{ shop.Provider }{provider}
	}
	ctx := r.t.Context()
	switch step.Do {
	case "pay":
		return r.payments.Pay(ctx, id, provider)
	case "resume":
		return r.payments.Resume(ctx, id, provider)
	case "cancel":
		return r.payments.Cancel(ctx, id, provider)
	case "webhook":
		return r.payments.ResumePayment(ctx, r.bank.payment(step.Payment), provider)
	}
	panic("unknown step " + step.Do)
}

// A summary is a result in a form that can be compared.
type summary struct {
	status, checkoutID, orderID, url, message, soldBy string
	refunded                                          bool
	shortage                                          shortage
}

// A shortage is the part of a problem that describes a hold that does not fit.
type shortage struct {
	lineItemID, discountCode string
	available                int64
	paymentsPending          bool
}

func orZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

func summarize(result shop.Result, err error) summary {
	switch {
	case errors.Is(err, shop.ErrUnknownOutcome):
		return summary{status: "unknown"}
	case err != nil:
		return summary{status: "error"}
	}
	s := summary{status: string(result.Outcome), url: result.URL, message: result.Message, soldBy: result.SoldBy, refunded: result.Refunded}
	if result.Checkout != nil {
		s.checkoutID = result.Checkout.ID
	}
	if result.Outcome == shop.Completed && result.Checkout.OrderID != nil {
		s.orderID = *result.Checkout.OrderID
	}
	if p := result.Problem; p != nil {
		s.shortage = shortage{orZero(p.LineItemID), orZero(p.DiscountCode), orZero(p.Available), orZero(p.PaymentsPending)}
	}
	return s
}

func (r scenarioRun) expected(step scenarioStep, id string) summary {
	s := summary{status: step.Want, soldBy: r.ids[step.SoldBy], refunded: step.Refunded}
	switch shop.Outcome(step.Want) {
	case shop.Completed:
		s.checkoutID = id
		s.orderID = cmp.Or(step.OrderID, "order-"+id)
	case shop.Processing:
		s.checkoutID = cmp.Or(r.ids[step.WaitsFor], id)
	case shop.ActionRequired:
		s.url = verifyURL
	case shop.Declined:
		s.message = declineMessage
	case shop.Unavailable:
		s.shortage = shortage{available: step.Available, paymentsPending: step.PaymentsPending}
		if r.Hold == "line" {
			s.shortage.lineItemID = r.read(id).LineItems[0].ID
		} else {
			s.shortage.discountCode = singleUseCode
		}
	}
	return s
}

// checkEnd requires that no attempt is pending, and that the shop has received the total of the checkout that it sold,
// through the payment that the checkout names.
func (r scenarioRun) checkEnd() {
	if !slices.Equal(r.bank.states(), r.Payments) {
		r.t.Errorf("%s: the payments are %v, want %v", r.Name, r.bank.states(), r.Payments)
		return
	}
	var total int64
	for name, id := range r.ids {
		c := r.read(id)
		completed := c.State == client.CheckoutStateCompleted
		if completed != (name == r.Sold) || attemptState(c) == "pending" {
			r.t.Errorf("%s: the %s checkout is %s, and its attempt is %s", r.Name, name, c.State, attemptState(c))
		}
		if !completed || c.Total.Amount == 0 {
			continue
		}
		total += c.Total.Amount
		paying := r.bank.payment(slices.Index(r.bank.states(), shop.StatePaid) + 1)
		if *c.Payment.Reference != paying.Reference {
			r.t.Errorf("%s: the checkout names payment %s, want %s", r.Name, *c.Payment.Reference, paying.Reference)
		}
	}
	if received := r.bank.received(); received != total {
		r.t.Errorf("%s: sold %d, but received %d", r.Name, total, received)
	}
}

func attemptState(c *client.Checkout) string {
	if c.Payment == nil {
		return "none"
	}
	return string(c.Payment.State)
}

func (r scenarioRun) read(id string) *client.Checkout {
	response, err := r.server.backEnd().GetCheckoutWithResponse(r.t.Context(), id)
	must(err)
	return response.JSON200
}

func (r scenarioRun) post(id, path string, body []byte) {
	request, err := http.NewRequestWithContext(r.t.Context(), http.MethodPost, "http://cartd/v1/checkouts/"+id+path, bytes.NewReader(body))
	must(err)
	request.Header.Set("Authorization", "Bearer "+r.server.key)
	request.Header.Set("Content-Type", "application/json")
	session := client.Session{HTTP: r.server}
	response, err := session.Do(request)
	must(err)
	must(response.Body.Close())
}

// scripted is a card with some methods replaced.
type scripted struct {
	card
	effects       map[string]effect
	beforeConfirm func()
}

// call applies the effect that replaces a method, or else calls the original.
func (s scripted) call(method string, p shop.Payment, original func(context.Context, shop.Payment) error) error {
	e, replaced := s.effects[method]
	if !replaced {
		return original(context.Background(), p)
	}
	if e.To != "" {
		s.set(p, e.To)
	}
	if e.Fails {
		return errNoResponse
	}
	return nil
}

var errNoResponse = errors.New("no response")

func (s scripted) Create(ctx context.Context, p shop.Payment, key string) (string, error) {
	if s.effects["create"].Fails {
		return "", errNoResponse
	}
	return s.card.Create(ctx, p, key)
}

func (s scripted) Confirm(ctx context.Context, p shop.Payment) (shop.Status, error) {
	s.beforeConfirm()
	if s.effects["confirm"].Fails {
		return shop.Status{}, errNoResponse
	}
	return s.card.Confirm(ctx, p)
}

func (s scripted) Retrieve(ctx context.Context, p shop.Payment) (shop.Status, error) {
	if s.effects["retrieve"].Fails {
		return shop.Status{}, errNoResponse
	}
	return s.card.Retrieve(ctx, p)
}

func (s scripted) Cancel(_ context.Context, p shop.Payment) error {
	return s.call("cancel", p, s.card.Cancel)
}

func (s scripted) Capture(_ context.Context, p shop.Payment) error {
	return s.call("capture", p, s.card.Capture)
}

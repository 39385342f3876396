//go:build e2e

package partition

import (
	cryptorand "crypto/rand"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
	"cartd/test/internal/variant"
)

// rush is a group of shoppers with separate carts, who compete for one key.
type rush struct {
	t      testing.TB
	send   backEnd
	random *rand.Rand
	key    string
	began  time.Time

	mu      sync.Mutex
	history []porcupine.Operation
}

// backEnd sends a request with the shop's rights until it has a definite response. It calls lost after each try that may
// have taken effect without one.
type backEnd func(lost func(), method, path, body string, headers ...string) harness.Response

func (m *market) asBackEnd(lost func(), method, path, body string, headers ...string) harness.Response {
	return m.requestNotingLosses(lost, m.anySite(), method, path, body, append(headers, m.BackEnd...)...)
}

// runRush returns the history of a rush for a new key.
func runRush(t testing.TB, random *rand.Rand, send backEnd) []porcupine.Operation {
	r := &rush{t: t, send: send, random: random, key: cryptorand.Text(), began: time.Now()}
	// Most shoppers open first, so that they all pay at the same moment. The last one opens while they pay.
	const last = len(rushDemands) - 1
	var checkouts [last]string
	var shoppers sync.WaitGroup
	for i := range checkouts {
		shoppers.Go(func() { checkouts[i] = r.open(i) })
	}
	shoppers.Wait()
	for i, id := range checkouts {
		shoppers.Go(func() { r.shop(i, id) })
	}
	r.shop(last, r.open(last))
	shoppers.Wait()
	r.readUsage()
	return r.history
}

// open returns the id of a new checkout, or "" if it was refused.
func (r *rush) open(shopper int) string {
	const cart = `{"currency":"EUR","line_items":[{"sku":"A","unit_price":{"amount":100,"currency":"EUR"}}]}`
	u := harness.PurchaseOf(r.send(func() {}, "POST", "/v1/carts", cart))
	body := fmt.Sprintf(`{"holds":[{"key":%q,"quantity":%d,"limit":%d}]}`, r.key, rushDemands[shopper], rushLimit)
	a, _ := r.call(holdCall{verb: "open", shopper: shopper}, "POST", u.Path()+"/checkout", body, u.Opening...)
	return a.Cart.ID
}

// shop tries to pay for a checkout, and then sends a few random requests about it until it is closed.
func (r *rush) shop(shopper int, checkout string) {
	if checkout == "" {
		return
	}
	next := holdCall{verb: "pay", shopper: shopper}
	for range 4 {
		route := next.verb
		switch next.verb {
		case "pay":
			route = "payments"
		case "fail":
			route = fmt.Sprintf("payments/%d/fail", next.attempt)
		}
		_, done := r.call(next, "POST", "/v1/checkouts/"+checkout+"/"+route, "")
		r.readUsage()
		switch done.outcome {
		case "pending":
			next.verb = anyOf(r.random, []string{"fail", "fail", "pay", "complete", "cancel"})
			next.attempt = done.attempt
		case "failed", "hold-unavailable":
			next.verb = anyOf(r.random, []string{"pay", "pay", "complete"})
		default:
			return
		}
	}
}

func (r *rush) readUsage() { r.call(holdCall{verb: "usage"}, "GET", "/v1/holds?key="+r.key, "") }

// call sends a request and records it. It returns the response, and c with its outcome.
func (r *rush) call(c holdCall, method, path, body string, headers ...string) (harness.Response, holdCall) {
	called := time.Since(r.began)
	lost := func() {
		if c.verb == "pay" || c.verb == "complete" { // a late repeat of any other request changes nothing
			r.record(holdCall{verb: c.verb, shopper: c.shopper, outcome: unknown}, called, math.MaxInt64)
		}
	}
	a := r.send(lost, method, path, body, headers...)
	var numbers struct{ Attempt, Sold, Pending int }
	if err := json.Unmarshal(a.Body, &numbers); err != nil {
		r.t.Errorf("%s %s: %v: %s", method, path, err, a.Body)
	}
	c.outcome = outcome(a)
	c.sold, c.pending = numbers.Sold, numbers.Pending
	if c.verb == "pay" {
		c.attempt = numbers.Attempt
	}
	r.record(c, called, time.Since(r.began))
	return a, c
}

func (r *rush) record(c holdCall, called, returned time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.history = append(r.history, porcupine.Operation{Input: c, Call: int64(called), Return: int64(returned)})
}

func TestLinearizableHoldsFindPlantedBugs(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	broken := filepath.Join(t.TempDir(), "cartd")
	variant.BrokenHolds(t).Build("cmd/cartd", broken)
	start := func(t *testing.T, fault string) (linearizable func() bool) {
		args := append(harness.ServeArgs(), "--data-dir", t.TempDir(), "--ledger-url", pgtest.New(t), "--ledger-timeout", "10s")
		cmd := exec.Command(broken, args...)
		cmd.Env = []string{"FAULT=" + fault}
		p := harness.LaunchCommand(t, cmd)
		p.OpenCheckout() // waits for the ledger
		send := func(_ func(), method, path, body string, headers ...string) harness.Response {
			a, err := p.Call(method, path, body, headers...)
			if err != nil || a.Status >= 500 {
				t.Errorf("%s %s: %s, %v", method, path, a.Body, err)
			}
			return a
		}
		random := testutil.Rand(t)
		return func() bool { return porcupine.CheckOperations(holdsModel, runRush(t, random, send)) }
	}
	t.Run("no bug", func(t *testing.T) {
		linearizable := start(t, "")
		for range 10 {
			if !linearizable() {
				t.Fatal("a history is not linearizable")
			}
		}
	})
	for _, fault := range []string{variant.RacyLimit, variant.LeakedHold} {
		t.Run(fault, func(t *testing.T) {
			linearizable := start(t, fault)
			harness.Await(t, "a history is not linearizable", func() bool { return !linearizable() })
		})
	}
}

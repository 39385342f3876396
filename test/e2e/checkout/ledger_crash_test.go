//go:build e2e

package checkout

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
	"cartd/test/internal/variant"
)

// TestCheckoutCrashes crashes a node inside each transaction of a sale and of a payment attempt. The cart is cleared
// between Sell and MarkCleared.
func TestCheckoutCrashes(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	program := filepath.Join(t.TempDir(), "cartd")
	variant.Crashing(t).Build("cmd/cartd", program)
	onBothLedgers(t, func(t *testing.T, storeArgs []string) {
		c := crashingNode{t: t, program: program, plan: filetest.New(t, ""), where: storeArgs}
		c.hooks = harness.ReceiveWebhooks(t, func(*http.Request, []byte) int { return http.StatusBadGateway }) // keeps all events in the outbox
		c.products = []string{"--products", filetest.New(t, "sku,price,currency\nTEE-RED,25.00,EUR\n")}
		c.restart()
		stride := 5
		if *ledgerFull {
			stride = 1
		}
		for _, step := range []saleStep{
			{"Survey", "", ""},
			{"Insert", "", "open"},
			{"Get", "open", "open"},
			{"Sell", "open", "completed"},
			{"MarkCleared", "completed", "completed"},
		} {
			for point, committed := 0, false; !committed; point += stride {
				committed = c.try(step, point)
			}
		}
		for _, step := range []paymentStep{
			{"StartPayment", "/payments", "", "pending"},
			{"FailPayment", "/payments/1/fail", "pending", "failed"},
			{"Sell", "/complete", "pending", "completed"},
		} {
			for point, committed := stride-1, false; !committed; point += stride {
				committed = c.tryPayment(step, point)
			}
		}
		t.Logf("%d crashes; slowest recovery of a cart: %v", c.crashes, c.slowest.Round(time.Millisecond))
	})
}

// saleStep names a ledger method, and the checkout's state before and after that method commits.
type saleStep struct{ method, before, after string }

type crashingNode struct {
	*harness.Process
	t             *testing.T
	program, plan string
	where, hooks  []string
	products      []string
	crashes       int
	slowest       time.Duration
}

func (c *crashingNode) arm(plan string) {
	if err := os.WriteFile(c.plan, []byte(plan), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

func (c *crashingNode) restart() {
	c.arm("")
	cmd := exec.Command(c.program, slices.Concat(harness.ServeArgs(), c.where, c.hooks, c.products)...)
	cmd.Env = []string{"CRASH_PLAN=" + c.plan}
	c.Process = harness.LaunchCommand(c.t, cmd)
	if c.API == "" {
		c.t.Fatalf("cartd did not start:\n%s", c.Output())
	}
}

// try sells two of a cart's three units, crashes the node at the given point of step, and checks the recovery. It
// reports whether the crash came after the commit.
func (c *crashingNode) try(step saleStep, point int) (committed bool) {
	u := c.NewPurchase()
	harness.Expect(c.t, http.StatusOK, c.Process, "POST", u.Path()+"/line-items", `{"sku":"TEE-RED"}`)
	committed = c.crash(u, step, point)
	began := time.Now()
	c.restart()
	state := step.before
	if committed {
		state = step.after
	}
	what := fmt.Sprintf("after a crash at point %d of %s", point, step.method)
	c.want(u, state, what)
	c.crashes, c.slowest = c.crashes+1, max(c.slowest, time.Since(began))
	c.Pay(u)
	c.want(u, "completed", what+" and a retry")
	return committed
}

func (c *crashingNode) crash(u harness.Purchase, step saleStep, point int) (committed bool) {
	// Run the earlier steps before arming the crash, because background work calls some of the same ledger methods.
	path, body, headers := u.Path()+"/checkout", "", u.Opening
	if step.before != "" {
		path, body, headers = harness.CompletionPath(harness.Expect(c.t, http.StatusCreated, c.Process, "POST", path, body, headers...).Cart.ID), "{}", nil
	}
	if step.before == "completed" {
		harness.Expect(c.t, http.StatusOK, c.Process, "POST", path, body)
	}
	return c.crashIn(step.method, point, path, body, headers...)
}

// crashIn repeats a request until the node crashes at the given point of a ledger method.
func (c *crashingNode) crashIn(method string, point int, path, body string, headers ...string) (committed bool) {
	c.arm(fmt.Sprint(method, " ", point))
	harness.Await(c.t, "the node crashes in "+method, func() bool {
		_, _ = c.Call("POST", path, body, headers...) // the crash prevents a response
		return c.Ended()
	})
	return strings.Contains(c.Output(), "crash after the commit")
}

// paymentStep names a ledger method, the route of a checkout that calls it, and the state of the checkout's payment before
// and after that method commits.
type paymentStep struct{ method, route, before, after string }

// tryPayment crashes the node at the given point of step, and checks that the payment's state and its reservation agree
// afterward. It reports whether the crash came after the commit.
func (c *crashingNode) tryPayment(step paymentStep, point int) (committed bool) {
	u := c.NewPurchase()
	paid := "/v1/checkouts/" + harness.Expect(c.t, http.StatusCreated, c.Process, "POST", u.Path()+"/checkout", "", u.Opening...).Cart.ID
	harness.Expect(c.t, http.StatusOK, c.Process, "POST", u.Path()+"/line-items", `{"sku":"TEE-RED"}`)
	rival := harness.CompletionPath(c.OfferAll(u.Path()).Cart.ID)
	if step.before != "" {
		harness.Expect(c.t, http.StatusCreated, c.Process, "POST", paid+"/payments", "")
	}
	state := step.before
	committed = c.crashIn(step.method, point, paid+step.route, "")
	if committed {
		state = step.after
	}
	c.restart()
	c.crashes++

	var got struct{ Payment struct{ State string } }
	harness.NoError(c.t, json.Unmarshal(harness.Expect(c.t, http.StatusOK, c.Process, "GET", paid, "").Body, &got))
	rejection := map[string]string{"pending": "/problems/payment-pending", "completed": "/problems/checkout-conflict"}[state]
	if a := c.Must("POST", rival, "{}"); got.Payment.State != state || a.Problem.Type != rejection {
		c.t.Fatalf("after a crash at point %d of %s: the payment is %q, want %q; a rival gets %s", point, step.method, got.Payment.State, state, a.Body)
	}
	if rejection != "" {
		harness.Expect(c.t, http.StatusOK, c.Process, "POST", paid+"/complete", `{"attempt":1}`)
	}
	return committed
}

// want checks that the checkout has the given state, and that the outbox and the cart are consistent with it.
func (c *crashingNode) want(u harness.Purchase, state, when string) {
	want := map[string]struct{ events, units int }{"": {0, 3}, "open": {1, 3}, "completed": {2, 1}}[state]
	got, events := c.CheckoutStates(u), strings.Count(cartdWebhooks(c.t, c.where, "list", "--json"), u.Cart)
	if got != state || events != want.events {
		c.t.Fatalf("%s: got checkouts %q with %d events, want %q with %d", when, got, events, state, want.events)
	}
	c.AwaitUnits(u, want.units)
}

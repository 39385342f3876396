//go:build release

package upgrade

import (
	"errors"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/postgres"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

const (
	oldCartRestarts = 2000
	// heldSince is the restart after which a client saved its context. That context has 7 KiB, and nginx accepts 8 KiB
	// in a request.
	heldSince = 600
)

// oldCart is a region behind nginx with two carts of equal quantity. The old cart received one unit after each of many
// restarts, and the fresh cart received all units at once.
type oldCart struct {
	mixedRegion
	nginx      *harness.Process
	old, fresh string // paths
	line       string // path of the carts' only line, relative to the cart
	held       string // the context at heldSince, in the format of 0.1.0
}

func newOldCart(t testing.TB) *oldCart {
	t.Helper()
	harness.NeedNginx(t)
	url := pgtest.New(t)
	c := new(oldCart)
	c.old, c.held = ageCart(t, url)
	c.mixedRegion = newMixedRegion(t, url, currentProgram(t))
	c.awaitOutdated()
	c.nginx = behindNginx(t, c.Nodes)
	c.fresh = c.nginx.Create(oldCartRestarts)
	c.line = "/line-items/" + c.nginx.Insist("GET", c.old, "").Cart.LineItems[0].ID
	return c
}

// behindNginx returns a client that reaches the nodes in round-robin order, through an nginx with default buffer sizes.
func behindNginx(t testing.TB, nodes []*harness.ClusterNode) *harness.Process {
	t.Helper()
	var apis []string
	for _, n := range nodes {
		apis = append(apis, n.API)
	}
	return &harness.Process{T: t, API: "http://" + harness.StartBalancer(t, apis).Address}
}

// keptOpen is a store that ignores Close, so that it can outlive its services.
type keptOpen struct{ store.Store }

func (keptOpen) Close() error { return nil }

// ageCart simulates many restarts: each of a series of services loads a cart from the database and adds one unit. It
// returns the cart's path and its context at heldSince.
func ageCart(t testing.TB, url string) (path, held string) {
	t.Helper()
	ctx := t.Context()
	db, err := postgres.Open(ctx, url, postgres.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	q := cart.Request{Access: cart.Access{Trusted: true}}
	tee := rules.LineRef{SKU: "TEE-RED"}
	var result cart.Result
	for restarts := range oldCartRestarts + 1 {
		q.Steps = []rules.Step{{Command: rules.Add{Line: tee, Quantity: 1}}}
		if restarts == heldSince { // a line accepts only 2,000 consecutive adds
			q.Steps[0].Command = rules.Set{Line: tee, Quantity: heldSince}
		}
		s := cart.New(cart.Options{Store: keptOpen{db}})
		if restarts == 0 {
			q.Cart, _, result, err = s.Create(ctx, q.Access, "EUR", nil, store.Database)
		} else {
			result, err = s.Execute(ctx, &q)
		}
		if err := errors.Join(err, s.Close(ctx)); err != nil {
			t.Fatal(err)
		}
		if restarts == heldSince {
			var v rules.View
			v.Read(q.Cart, result.State, rules.DefaultLimits)
			held = string(v.AppendContext(nil, 8<<10))
		}
	}
	if n := len(result.State.VV); n <= oldCartRestarts {
		t.Fatalf("only %d replica ids have written", n)
	}
	return "/v1/carts/" + q.Cart.String(), held
}

func TestUpgradeOldCart(t *testing.T) {
	t.Parallel()
	c := newOldCart(t)
	units, seen := int64(oldCartRestarts), c.held
	request := func(at *harness.Process, method, path, body string, more int64) (context string) {
		t.Helper()
		a := at.Insist(method, c.old+path, body, "Cart-Context", seen)
		units += more
		if a.Cart.TotalQuantity != units {
			t.Fatalf("%s %s: got %d units, want %d", method, path, a.Cart.TotalQuantity, units)
		}
		return a.Header.Get("Cart-Context")
	}
	wantCompact := func() {
		t.Helper()
		for range c.Nodes {
			seen = request(c.nginx, "POST", "/line-items", harness.OneTee, 1)
			if read := request(c.nginx, "GET", "", "", 0); min(len(seen), len(read)) == 0 || max(len(seen), len(read)) >= 1<<10 {
				t.Fatalf("got contexts of %d and %d bytes, want between 1 and 1023", len(seen), len(read))
			}
			c.nginx.Insist("POST", c.fresh+"/line-items", harness.OneTee)
		}
		more := len(c.Row(c.old)) - len(c.Row(c.fresh))
		t.Logf("the context has %d bytes; the old cart's row is %d bytes larger than the fresh cart's", len(seen), more)
		if more > 64<<10 {
			t.Error("want the row at most 64 KiB larger")
		}
	}
	wantCompact()

	// A removal cancels exactly the entries that its context covers, in either context format.
	c.Everywhere(c.old, time.Now().Add(time.Minute))
	seen = c.held
	seen = request(c.nginx, "DELETE", c.line, "", -heldSince)
	request(c.nginx, "POST", "/line-items", harness.OneTee, 1)
	c.Everywhere(c.old, time.Now().Add(time.Minute))
	seen = request(c.nginx, "DELETE", c.line, "", 1-units)

	// The latest release reads the checkpoints that this build wrote, and accepts contexts that name them.
	for i := range 2 {
		c.install(i, released.Latest().Program(t))
	}
	c.Everywhere(c.old, time.Now().Add(time.Minute))
	c.nginx = behindNginx(t, c.Nodes)
	wantCompact()
}

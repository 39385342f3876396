package chaos

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// runOldPrimary promotes the standby, boots the old primary, replaces all connections and restarts a node. A quarter of the
// duration follows each step.
func (r *outageRun) runOldPrimary(merchant *harness.Merchant) {
	const timeForSteps = 20 * time.Second
	old, promoted := r.affected.server, r.affected.standby.server
	shoppers := harness.Stream{Nodes: r.affected.apis(), Kinds: commonKinds, Every: 2 * affectedInterval, For: r.duration + timeForSteps}
	r.storeCarts([]harness.Stream{shoppers})
	b := &buyers{t: r.t, nodes: r.affected.apis(), key: merchant.BackEnd}
	var early []purchase // both servers have these checkouts, so the old one could sell them again
	for range 10 {
		p, err := b.open(r.ctx)
		harness.NoError(r.t, err)
		early = append(early, p)
	}
	r.restartAll()
	r.settle()

	waitForShoppers := r.crowd.Send(r.ctx, shoppers)
	stopBuyers := b.start(r.ctx)
	observe := func() {
		want := len(b.orders()) + 5
		r.sleep(r.duration / 4)
		r.await("purchases succeed", func() bool { return len(b.orders()) >= want })
	}
	r.sleep(warmUp)

	old.Kill(r.t)
	b.failedOver.Store(true)
	promoted.Promote(r.t)
	r.affected.server = promoted
	observe()
	for _, p := range early {
		harness.NoError(r.t, b.complete(r.ctx, p))
	}

	old.Restart(r.t)
	rowsAtBoot := countRows(r.t, old)
	observe()
	const disconnect = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'cartd%'"
	harness.NoError(r.t, pgtest.Exec(promoted.URL, disconnect))
	observe()
	victim := r.victim()
	victim.terminate()
	victim.start()
	victim.awaitReady()
	observe()

	waitForShoppers()
	stopBuyers()
	r.t.Logf("%d orders; adds and logins within one retry: %v", len(b.orders()), operationTally(r.crowd.TakeOperations()).successRate())
	r.crowd.FinishLogins(r.ctx, r.affected.apis())
	r.crowd.CheckResponses()
	r.audit("beside the old primary")
	r.restartAll()
	r.audit("after the restart")
	b.audit(r.ctx)
	if rows := countRows(r.t, old); rows != rowsAtBoot {
		r.t.Errorf("the old primary has gained %d carts and checkouts", rows-rowsAtBoot)
	}
	for _, n := range r.nodes {
		r.await(n.name+" reports the old primary", func() bool {
			reported := n.status().SecondPrimaries
			return len(reported) == 1 && reported[0].Server == fmt.Sprint(r.affected.host.address, ":", pgtest.Port)
		})
	}
}

func countRows(t *testing.T, server *pgtest.Server) (total int) {
	t.Helper()
	for _, table := range []string{"carts", "cartd_ledger_checkouts"} {
		rows, err := pgtest.Count(server.URL, table)
		harness.NoError(t, err)
		total += rows
	}
	return total
}

// purchase is a cart with a checkout of both of its units, and a rival for the first.
type purchase struct {
	cart, checkout, rival string
	mayBeLost             bool // it began before the failover, and nodes do not retain open checkouts
}

// buyers make purchases as a back end does.
type buyers struct {
	t          *testing.T
	nodes      []string
	key        []string
	turn       atomic.Uint64
	failedOver atomic.Bool

	mu   sync.Mutex
	sold []purchase
}

func (b *buyers) orders() []purchase {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.sold)
}

// start makes one purchase after another until stop is called.
func (b *buyers) start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for retry.Sleep(ctx, affectedInterval) {
			beforeFailover := !b.failedOver.Load()
			p, err := b.open(ctx)
			if err == nil {
				p.mayBeLost = beforeFailover
				err = b.complete(ctx, p)
			}
			if err != nil && ctx.Err() == nil {
				b.t.Error(err)
			}
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	b.t.Cleanup(stop)
	return stop
}

func (b *buyers) open(ctx context.Context) (p purchase, _ error) {
	const line = `{"sku":"MUG","title":"Mug","unit_price":{"amount":1400,"currency":"EUR"}}`
	created, err := b.call(ctx, http.StatusCreated, "POST", "/v1/carts", `{"currency":"EUR","line_items":[`+line+`]}`)
	if err != nil {
		return p, err
	}
	p.cart = "/v1/carts/" + created.Cart.ID
	p.rival, err = b.openCheckout(ctx, p.cart, created)
	if err != nil {
		return p, err
	}
	grown, err := b.call(ctx, http.StatusOK, "POST", p.cart+"/line-items", line)
	if err != nil {
		return p, err
	}
	p.checkout, err = b.openCheckout(ctx, p.cart, grown)
	return p, err
}

func (b *buyers) openCheckout(ctx context.Context, cart string, seen harness.Response) (id string, _ error) {
	opened, err := b.call(ctx, http.StatusCreated, "POST", cart+"/checkout", "", "Cart-Context", seen.Header.Get("Cart-Context"))
	if opened.Status == http.StatusOK { // a retry
		return opened.Cart.ID, nil
	}
	return opened.Cart.ID, err
}

func (b *buyers) complete(ctx context.Context, p purchase) error {
	response, err := b.call(ctx, http.StatusOK, "POST", harness.CompletionPath(p.checkout), "{}")
	if p.mayBeLost && response.Status == http.StatusNotFound {
		return nil
	}
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sold = append(b.sold, p)
	return nil
}

// audit checks that no order can be placed again, and that its line has left the cart.
func (b *buyers) audit(ctx context.Context) {
	for _, p := range b.orders() {
		response, err := b.call(ctx, http.StatusConflict, "POST", harness.CompletionPath(p.rival), "{}")
		rivalLost := p.mayBeLost && response.Status == http.StatusNotFound
		if err != nil && !rivalLost {
			b.t.Errorf("ordering a purchased line again: %v", err)
		}
		harness.Eventually(b.t, func() error {
			read, err := b.call(ctx, http.StatusOK, "GET", p.cart, "")
			if err == nil && len(read.Cart.LineItems) > 0 {
				return fmt.Errorf("%s still has its purchased line", p.cart)
			}
			return err
		})
	}
}

// call sends a request to the nodes in turn until one gives a definite response, and checks its status.
func (b *buyers) call(ctx context.Context, want int, method, path, body string, headers ...string) (harness.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	headers = slices.Concat(headers, b.key, []string{"Idempotency-Key", rand.Text()})
	for {
		node := harness.Process{API: b.nodes[b.turn.Add(1)%uint64(len(b.nodes))]}
		response, err := node.Call(method, path, body, headers...)
		retryable := err != nil || response.Status == http.StatusServiceUnavailable
		if retryable && retry.Sleep(ctx, thinkTime) {
			continue
		}
		if err == nil && response.Status != want {
			err = fmt.Errorf("%s %s: got %d, want %d: %s", method, path, response.Status, want, response.Body)
		}
		return response, err
	}
}

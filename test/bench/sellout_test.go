//go:build release && linux

package bench

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const sellOutBuyers, sellOutUnits = 300, 100

// BenchmarkSellOut compares how long a sell-out takes with this build and with the latest release.
func BenchmarkSellOut(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("use make bench-holds")
	}

	builds := comparedBuilds(b)
	res := results{baselineName: builds[1].name}
	for _, distance := range []time.Duration{0, 40 * time.Millisecond} {
		ratio := measurement{name: fmt.Sprintf("time of a sell-out, ledger %v away", distance), unit: "×", limit: 1}
		var ofRelease []float64
		for round := range *benchRounds {
			var took [2]time.Duration
			for i := range builds {
				turn := (i + round) % len(builds)
				took[turn] = sellOut(b, builds[turn].program, distance)
			}
			ratio.values = append(ratio.values, float64(took[0])/float64(took[1]))
			ofRelease = append(ofRelease, took[1].Seconds())
		}

		ratio.baseline = harness.SpreadOf(ofRelease).Text(" s")
		res.measurements = append(res.measurements, ratio)
	}
	res.print()
}

// sellOut lets all buyers open a checkout and pay at once, and returns when each has an order or a refusal.
func sellOut(b *testing.B, program string, distance time.Duration) time.Duration {
	database := pgtest.Start(b)
	defer database.Kill(b)
	ledger := database.URL
	if distance > 0 {
		ledger = (&delayProxy{b, "127.0.0.1", distance / 2, new(delayErrors)}).openDatabase(database)
	}

	endpoint := harness.StartPaymentEndpoint(b)
	endpoint.Report("status", "paid")
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	defer receiver.Close()

	products := filetest.New(b, fmt.Sprintf("sku,title,price,currency,sales_limit\nSHOE,Shoe,90.00,EUR,%d\n", sellOutUnits))
	args := slices.Concat(harness.ServeArgs(), harness.NewMerchant(b).Args(), endpoint.Args(), []string{
		"--database-url", database.URL, "--ledger-url", ledger,
		"--products", products, "--products-stock", "--webhook-url", receiver.URL, "--ledger-timeout", "10s",
	})
	node := harness.LaunchCommand(b, exec.Command(program, args...))
	defer node.Kill()

	// A first opening waits until the ledger is ready. It reserves nothing.
	var carts []harness.Response
	for range sellOutBuyers + 1 {
		carts = append(carts, harness.Expect(b, http.StatusCreated, node, "POST", "/v1/carts", `{"currency":"EUR","line_items":[{"sku":"SHOE"}]}`))
	}
	node.Offer(harness.HeldByGuest(carts[0]))

	var orders atomic.Int64
	var buyers sync.WaitGroup
	began := time.Now()
	for _, created := range carts[1:] {
		buyers.Go(func() {
			if buy(b, node, created) {
				orders.Add(1)
			}
		})
	}
	buyers.Wait()
	took := time.Since(began)

	if got := orders.Load(); got != sellOutUnits {
		b.Errorf("sold %d units, want %d", got, sellOutUnits)
	}
	return took
}

// buy reports whether a guest gets an order.
func buy(b *testing.B, node *harness.Process, created harness.Response) bool {
	guest := harness.HeldByGuest(created)
	post := func(path, body string, headers ...string) (harness.Response, bool) {
		response, err := node.Call("POST", path, body, slices.Concat(guest.As, headers)...)
		isRefused := response.Status == http.StatusConflict
		if err != nil || response.Status >= http.StatusBadRequest && !isRefused {
			b.Errorf("POST %s: got %d %s, %v", path, response.Status, response.Body, err)
		}
		return response, err == nil && response.Status < http.StatusBadRequest
	}

	opened, ok := post(guest.Path()+"/checkout", "", harness.PurchaseOf(created).Opening...)
	if !ok {
		return false
	}
	path := "/v1/checkouts/" + opened.Cart.ID
	if _, ok := post(path+"/pay", "{}"); !ok {
		return false
	}

	settled, ok := post(path+"/settle", "{}")
	return ok && harness.Decode[struct{ Status string }](b, settled).Status == "completed"
}

//go:build release && linux

package bench

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"cartd/internal/cartload/driver"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// BenchmarkCheckout measures checkouts of five-line carts on one node whose carts and ledger are in PostgreSQL.
func BenchmarkCheckout(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes minutes; use make bench-checkout")
	}
	var res results
	b.Run("trips", func(b *testing.B) {
		opening, completing := ledgerRoundTrips(b)
		res.measurements = append(res.measurements,
			measurement{name: "round trips to the ledger, opening", limit: 2, values: []float64{float64(opening)}},
			measurement{name: "round trips to the ledger, completing", limit: 2, values: []float64{float64(completing)}})
	})
	b.Run("rate", func(b *testing.B) { measureSales(b, &res) })
	b.Run("latency", func(b *testing.B) { measureSaleLatency(b, &res) })
	b.Run("webhooks", func(b *testing.B) { measureWebhooks(b, &res) })
	b.Run("adds", func(b *testing.B) { compareAdds(b, &res) })
	res.print()
}

func TestLedgerRoundTrips(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	if opening, completing := ledgerRoundTrips(t); opening != 2 || completing != 2 {
		t.Errorf("opening takes %d round trips and completing takes %d, want 2 each", opening, completing)
	}
}

// ledgerRoundTrips counts, on the wire, the round trips to the ledger for opening and for completing a checkout. It
// returns the minimum over several sales, because background work is counted too.
func ledgerRoundTrips(t testing.TB) (opening, completing int64) {
	var trips atomic.Int64
	p := harness.Start(t, t.TempDir(), "--ledger-url", countRoundTrips(t, pgtest.New(t), &trips))
	opening, completing = math.MaxInt64, math.MaxInt64
	for range 20 {
		u := harness.PurchaseOf(harness.Expect(t, http.StatusCreated, p, "POST", "/v1/carts", newCart))
		trips.Store(0)
		id := harness.Expect(t, http.StatusCreated, p, "POST", u.Path()+"/checkout", "", u.Opening...).Cart.ID
		opening = min(opening, trips.Swap(0))
		harness.Expect(t, http.StatusOK, p, "POST", harness.CompletionPath(id), "{}")
		completing = min(completing, trips.Load())
	}
	return opening, completing
}

// countRoundTrips starts a proxy for database and returns its URL. The proxy increments trips whenever a client sends
// after having received.
func countRoundTrips(t testing.TB, database string, trips *atomic.Int64) string {
	config, errConfig := pgconn.ParseConfig(database)
	relayed, errURL := url.Parse(database)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err := errors.Join(errConfig, errURL, err); err != nil {
		t.Fatal(err)
	}
	var relays sync.WaitGroup
	t.Cleanup(func() {
		_ = listener.Close()
		relays.Wait()
	})
	relay := func(to, from net.Conn, onData onWrite) {
		relays.Go(func() {
			_, _ = io.Copy(to, io.TeeReader(from, onData)) // until either side closes
			_ = to.Close()
		})
	}
	relays.Go(func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			network, address := pgconn.NetworkAddress(config.Host, config.Port)
			server, err := net.Dial(network, address)
			if err != nil {
				t.Error(errors.Join(err, client.Close()))
				return
			}
			var awaitingReply atomic.Bool
			relay(client, server, func() { awaitingReply.Store(false) })
			relay(server, client, func() {
				if !awaitingReply.Swap(true) {
					trips.Add(1)
				}
			})
		}
	})
	query := relayed.Query()
	query.Del("host")
	query.Del("port")
	relayed.Host, relayed.RawQuery = listener.Addr().String(), query.Encode()
	return relayed.String()
}

type onWrite func()

func (f onWrite) Write(b []byte) (int, error) {
	f()
	return len(b), nil
}

// seller opens and completes checkouts on one node.
type seller struct {
	load
	node                *harness.Process
	database            string
	contexts, checkouts []string // indexed by cart
}

func newSeller(b *testing.B, args ...string) *seller {
	database := pgtest.New(b)
	p := harness.StartOn(b, append(args, "--database-url", database)...)
	p.Pay(p.NewPurchase()) // ensures that the ledger is ready
	return &seller{load: load{tb: b, targets: targetsOf(p)}, node: p, database: database}
}

// createCarts creates the n carts to sell next.
func (t *seller) createCarts(n int) {
	t.carts, t.contexts, t.checkouts = make([]string, n), make([]string, n), make([]string, n)
	t.each(16, n, func(c *driver.Client, i int) error {
		a, err := post(c, "/v1/carts", newCart)
		t.carts[i], t.contexts[i] = cartID(a.Body), a.Header.Get("Cart-Context")
		return checkResponse(a, err)
	})
}

func checkResponse(a driver.Response, err error) error {
	if err == nil && a.Status/100 != 2 {
		return fmt.Errorf("%d %s", a.Status, a.Body)
	}
	return err
}

func (t *seller) offer(c *driver.Client, i int) error {
	a, err := c.Do(driver.Request{Method: "POST", Path: cartPath + t.carts[i] + "/checkout", Header: []driver.Field{
		{Name: "Cart-Context", Value: t.contexts[i]}, {Name: "Idempotency-Key", Value: rand.Text()},
	}})
	t.checkouts[i] = cartID(a.Body)
	return checkResponse(a, err)
}

func (t *seller) complete(c *driver.Client, i int) error {
	return checkResponse(post(c, harness.CompletionPath(t.checkouts[i]), fmt.Sprintf(`{"order_id":"order-%06d"}`, i)))
}

// sellAll opens and completes a checkout for every cart, and returns the sales per second.
func (t *seller) sellAll() float64 {
	began := time.Now()
	t.each(16, len(t.carts), func(c *driver.Client, i int) error { return errors.Join(t.offer(c, i), t.complete(c, i)) })
	return float64(len(t.carts)) / time.Since(began).Seconds()
}

// addRate records rates, which should be at least n per second. Limits are upper bounds, so each rate is recorded as
// the time that n operations take, with a limit of one second.
func (res *results) addRate(n float64, what string, rates []float64) {
	a := measurement{name: fmt.Sprintf("%v %s, at %s", n, what, harness.SpreadOf(rates).Text("/s")), unit: " s", limit: 1}
	for _, rate := range rates {
		a.values = append(a.values, n/rate)
	}
	res.measurements = append(res.measurements, a)
}

func measureSales(b *testing.B, res *results) {
	const perRound = 2000
	t := newSeller(b)
	var rates, costs []float64
	for range *benchRounds {
		t.createCarts(perRound)
		before := cpuOf(b, t.node.Cmd.Process.Pid)
		rates = append(rates, t.sellAll())
		costs = append(costs, (cpuOf(b, t.node.Cmd.Process.Pid)-before)*1000/perRound)
	}
	res.addRate(300, "checkouts opened and completed", rates)
	var size float64
	conn := harness.ConnectTo(b, t.database)
	err := conn.QueryRow(b.Context(), `SELECT sum(pg_total_relation_size(tablename::text))::float8 FROM pg_tables
		WHERE schemaname = current_schema() AND tablename LIKE 'cartd_ledger%'`).Scan(&size)
	if err := errors.Join(err, conn.Close(b.Context())); err != nil {
		b.Fatal(err)
	}
	res.measurements = append(res.measurements, measurement{name: "node CPU time per sale", unit: " ms", values: costs},
		measurement{name: "ledger size per sale, with indexes and dead rows", unit: " KiB", limit: 3, values: []float64{size / 1024 / float64(perRound*len(rates))}})
}

// measureSaleLatency measures alternating openings and completions while the webhook receiver hangs.
func measureSaleLatency(b *testing.B, res *results) {
	const rate, seconds = 50, 6
	t := newSeller(b, harness.ReceiveWebhooks(b, func(r *http.Request, _ []byte) int {
		<-r.Context().Done()
		return http.StatusGatewayTimeout
	})...)
	measurements := []measurement{
		{name: "opening at 50/s, median", unit: " ms", limit: 5},
		{name: "opening at 50/s, p99", unit: " ms", limit: 30},
		{name: "completing at 50/s, median", unit: " ms", limit: 5},
		{name: "completing at 50/s, p99", unit: " ms", limit: 30},
	}
	const sales = rate*seconds + 1
	var workers []driver.Worker
	for i := range 16 {
		c := t.dial(i)
		defer c.Close()
		workers = append(workers, func(n uint64) driver.Outcome {
			o, request, cart := driver.Outcome{Kind: int(n % 2)}, t.complete, int(n/2)
			if o.Kind == 0 {
				request, cart = t.offer, cart+sales
			}
			if err := request(c, cart); err != nil {
				o.Problem = err.Error()
			}
			return o
		})
	}
	for range *benchRounds {
		t.createCarts(2 * sales)
		t.each(16, sales, t.offer)
		r := driver.NewRecorder(2)
		s := driver.Schedule{Stages: []driver.Stage{{From: 2 * rate, To: 2 * rate, For: seconds * time.Second}}}
		err := driver.Open(b.Context(), workers, s.Arrivals(), math.MaxInt64, r)
		tally := r.Take()
		if err != nil || tally.Failed() > 0 {
			b.Fatal(err, tally.Problems)
		}
		for i := range measurements {
			measurements[i].values = append(measurements[i].values, msAt(tally.Kinds[i/2], []float64{50, 99}[i%2]))
		}
	}
	res.measurements = append(res.measurements, measurements...)
}

// measureWebhooks measures the delivery rate of webhooks. It builds a backlog while the receiver rejects them, and then
// makes all of them due at once.
func measureWebhooks(b *testing.B, res *results) {
	var accepting atomic.Bool
	t := newSeller(b, harness.ReceiveWebhooks(b, func(*http.Request, []byte) int {
		if accepting.Load() {
			return http.StatusNoContent
		}
		return http.StatusBadGateway
	})...)
	conn := harness.ConnectTo(b, t.database)
	defer conn.Close(b.Context()) //nolint:errcheck // no query is in progress
	drained := func() (done bool) {
		return conn.QueryRow(b.Context(), "SELECT count(due_at) = 0 FROM cartd_ledger_outbox").Scan(&done) == nil && done
	}
	var rates []float64
	for range *benchRounds {
		accepting.Store(false)
		t.createCarts(1500)
		t.sellAll()
		harness.Await(b, "every webhook has failed twice and is in a long backoff", func() (done bool) {
			return conn.QueryRow(b.Context(), "SELECT min(tries) >= 2 FROM cartd_ledger_outbox").Scan(&done) == nil && done
		})
		accepting.Store(true)
		due, err := conn.Exec(b.Context(), "UPDATE cartd_ledger_outbox SET due_at = occurred_at")
		if err != nil {
			b.Fatal(err)
		}
		began := time.Now()
		harness.Await(b, "every webhook is delivered", drained)
		rates = append(rates, float64(due.RowsAffected())/time.Since(began).Seconds())
	}
	res.addRate(500, "webhooks delivered over loopback", rates)
}

// compareAdds compares the add rate of this build with that of the first release, which has no checkout. The two run
// alternately.
func compareAdds(b *testing.B, res *results) {
	current, _ := harness.Build(b)
	var loads [2]load
	for i, program := range []string{released.First.Program(b), current} {
		p := harness.LaunchCommand(b, exec.Command(program, append(harness.ServeArgs(), "--database-url", pgtest.New(b))...))
		loads[i] = load{tb: b, targets: targetsOf(p)}
		loads[i].prepare(10_000)
	}
	a := measurement{name: "adds per second relative to the first release, in 20 paired rounds", unit: "×"}
	for round := range 20 {
		var rates [2]float64
		for _, i := range []int{round % 2, 1 - round%2} {
			o := loads[i].closedLoop(addToCart, *benchDuration/3)
			rates[i] = float64(o.completed) / o.took.Seconds()
		}
		a.values = append(a.values, rates[1]/rates[0])
	}
	res.measurements = append(res.measurements, a)
}

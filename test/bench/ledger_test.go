//go:build release && linux

package bench

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

var (
	saleRate       = flag.Int("bench.sales", 25, "sales per second in BenchmarkLedger")
	showStatements = flag.Bool("bench.statements", false, "list the statements of a sale in BenchmarkLedger, which costs some CPU time")
)

// BenchmarkLedger measures what a sale costs the ledger's server, against the latest release, and on 12 nodes against 3.
func BenchmarkLedger(b *testing.B) {
	current, _ := harness.Build(b)
	carts := pgtest.Start(b, "max_connections=200")
	latest := released.Latest()
	regions := []*sellingRegion{
		startSellingRegion(b, latest.Version+", 3 nodes", latest.Program(b), 3, carts.Database(b, "released")),
		startSellingRegion(b, "3 nodes", current, 3, carts.Database(b, "small")),
		startSellingRegion(b, "12 nodes", current, 12, carts.Database(b, "large")),
	}
	// The regions run at the same time, so that all meet the same machine.
	together := func(f func(*sellingRegion)) {
		var running sync.WaitGroup
		for _, r := range regions {
			running.Go(func() { f(r) })
		}
		running.Wait()
		if b.Failed() {
			b.FailNow()
		}
	}
	together((*sellingRegion).measureIdle)
	together((*sellingRegion).warmUp)
	againstRelease := measurement{name: "ledger CPU time per sale, against release " + latest.Version, unit: "×", limit: 1.05}
	againstThree := measurement{name: "the same on 12 nodes, against 3", unit: "×", limit: 1.15}
	for round := range *benchRounds {
		together((*sellingRegion).measureSales)
		againstRelease.values = append(againstRelease.values, regions[1].cpu[round]/regions[0].cpu[round])
		againstThree.values = append(againstThree.values, regions[2].cpu[round]/regions[1].cpu[round])
	}

	res := results{measurements: []measurement{againstRelease, againstThree}}
	costs := harness.Grid{{"per sale", "CPU time", "statements", "WAL", "sales per second", "idle CPU time per second"}}
	for _, r := range regions {
		if harness.SpreadOf(r.rate).Middle < 0.9*float64(*saleRate) { // the nodes' polls then weigh more
			res.measurements[0].noisy, res.measurements[1].noisy = true, true
		}
		costs = append(costs, []string{
			r.name, harness.SpreadOf(r.cpu).Text(" ms"), harness.SpreadOf(r.statements).Text(""), harness.SpreadOf(r.wal).Text(" KB"),
			harness.SpreadOf(r.rate).Text(""), fmt.Sprintf("%.0f ms", r.idle.cpu),
		})
		if *showStatements {
			res.details = append(res.details, r.profile)
		}
	}
	res.details = append(res.details, costs)
	res.print()
}

// sellingRegion is a region in three zones whose ledger has a server of its own.
type sellingRegion struct {
	b        *testing.B
	name     string
	nodes    []*harness.ClusterNode
	ledger   *pgtest.Server
	conn     *pgx.Conn    // to the ledger
	webhooks atomic.Int64 // expected, and not received yet

	idle                 ledgerUsage // per second
	cpu, statements, wal []float64   // per sale, for each round
	rate                 []float64   // sales per second, for each round
	profile              harness.Grid
}

// ledgerUsage is CPU time in ms, the calls in pg_stat_statements, and WAL in KB.
type ledgerUsage struct{ cpu, statements, wal float64 }

func startSellingRegion(b *testing.B, name, program string, size int, carts string) *sellingRegion {
	r := &sellingRegion{b: b, name: name}
	r.ledger = pgtest.Start(b, "max_connections=200", "shared_preload_libraries=pg_stat_statements",
		fmt.Sprint("pg_stat_statements.track_planning=", *showStatements))
	mustExec(b, r.ledger.URL, "CREATE EXTENSION pg_stat_statements")
	r.conn = harness.ConnectTo(b, r.ledger.URL)
	webhookArgs := harness.ReceiveWebhooks(b, func(*http.Request, []byte) int {
		r.webhooks.Add(-1)
		return http.StatusOK
	})
	c := &harness.Cluster{T: b, URL: carts, Key: harness.NewKey(b)}
	for i := range size {
		c.Args = append([]string{"--ledger-url", r.ledger.URL, "--ledger-timeout", "10s", "--zone", fmt.Sprint("zone-", i%3)}, webhookArgs...)
		c.Nodes = append(c.Nodes, c.LaunchProgram(program, "127.0.0.1:0"))
	}
	c.AwaitLinked()
	c.Placed()
	r.nodes = c.Nodes
	return r
}

// usageDuring returns the usage of the ledger's server while f runs, less its idle load.
func (r *sellingRegion) usageDuring(f func()) (u ledgerUsage) {
	var position string
	harness.NoError(r.b, r.conn.QueryRow(r.b.Context(), "SELECT pg_current_wal_lsn()::TEXT FROM pg_stat_statements_reset()").Scan(&position))
	before, began := cpuOf(r.b, r.ledger.Pid()), time.Now()
	f()
	seconds := time.Since(began).Seconds()
	u.cpu = (cpuOf(r.b, r.ledger.Pid())-before)*1000 - r.idle.cpu*seconds
	const totals = "SELECT sum(calls), (pg_current_wal_lsn() - $1::TEXT::PG_LSN) / 1000 FROM pg_stat_statements"
	harness.NoError(r.b, r.conn.QueryRow(r.b.Context(), totals, position).Scan(&u.statements, &u.wal))
	u.statements -= r.idle.statements * seconds
	return u
}

// measureIdle must precede the first sale, because nodes keep checking on a sale for as long as they retain it.
func (r *sellingRegion) measureIdle() {
	<-time.After(5 * time.Second) // until the server has cached the plans of the health checks
	const seconds = 10
	u := r.usageDuring(func() { <-time.After(seconds * time.Second) })
	r.idle = ledgerUsage{cpu: u.cpu / seconds, statements: u.statements / seconds}
}

// warmUp opens connections, and fills the tables enough for the plans to be those of a ledger in use.
func (r *sellingRegion) warmUp() {
	r.sellSteadily(12 * time.Second)
	mustExec(r.b, r.ledger.URL, "VACUUM ANALYZE")
	r.sellSteadily(12 * time.Second)
}

// sellSteadily sells at a constant rate for d, and waits for the webhooks. It does not catch up after a stall of the
// machine, because a burst would measure the cost of new connections.
func (r *sellingRegion) sellSteadily(d time.Duration) (sales float64) {
	var selling sync.WaitGroup
	buyers := make(chan struct{}, 1+*saleRate/5)
	tick := time.Tick(time.Second / time.Duration(*saleRate))
	for began := time.Now(); time.Since(began) < d; sales++ {
		<-tick
		buyers <- struct{}{}
		selling.Go(func() {
			defer func() { <-buyers }()
			r.sell()
		})
	}
	selling.Wait()
	harness.Await(r.b, "all webhooks have arrived", func() bool { return r.webhooks.Load() <= 0 })
	return sales
}

// measureSales adds a round.
func (r *sellingRegion) measureSales() {
	var sales float64
	u := r.usageDuring(func() { sales = r.sellSteadily(*benchDuration) })
	r.rate = append(r.rate, sales/benchDuration.Seconds())
	r.cpu = append(r.cpu, u.cpu/sales)
	r.statements = append(r.statements, u.statements/sales)
	r.wal = append(r.wal, u.wal/sales)
	r.readProfile(sales)
}

// sell buys a cart of five lines with the requests of the clients' pay, each at a random node.
func (r *sellingRegion) sell() {
	call := func(method, path, body string, headers ...string) harness.Response {
		node := r.nodes[rand.N(len(r.nodes))]
		var a harness.Response
		harness.Await(r.b, "the request is served", func() bool {
			a = node.Must(method, path, body, headers...)
			return a.Status != http.StatusServiceUnavailable
		})
		if a.Status >= http.StatusMultipleChoices {
			r.b.Fatalf("%s %s: %d %s", method, path, a.Status, a.Body)
		}
		return a
	}
	lines := make([]string, 5)
	for i := range lines {
		lines[i] = fmt.Sprintf(`{"sku":"SKU-%d","unit_price":{"amount":990,"currency":"EUR"}}`, i)
	}
	r.webhooks.Add(2)
	u := harness.PurchaseOf(call("POST", "/v1/carts", `{"currency":"EUR","line_items":[`+strings.Join(lines, ",")+`]}`))
	id := call("POST", u.Path()+"/checkout", "", u.Opening...).Cart.ID
	path := "/v1/checkouts/" + id
	call("GET", path, "")
	call("POST", path+"/payments", "")
	call("PATCH", path+"/payments/1", `{"reference":"pay-`+id+`"}`)
	call("POST", path+"/complete", `{"attempt":1,"order_id":"`+id+`"}`)
}

// readProfile keeps the statements of the latest round, the slowest first. Their times include waiting.
func (r *sellingRegion) readProfile(sales float64) {
	rows, err := r.conn.Query(r.b.Context(), `SELECT ARRAY[
			left(regexp_replace(regexp_replace(query, 'cartd_ledger_|::\w+', '', 'g'), '\s+', ' ', 'g'), 90),
			round(calls / sales, 2)::TEXT, round(plans / sales, 2)::TEXT, round((shared_blks_hit + shared_blks_read) / sales, 1)::TEXT,
			round(total_plan_time * 1000 / sales)::TEXT, round(total_exec_time * 1000 / sales)::TEXT]
		FROM pg_stat_statements, CAST($1 AS NUMERIC) AS sales WHERE calls > 1 ORDER BY total_plan_time + total_exec_time DESC`, sales)
	harness.NoError(r.b, err)
	statements, err := pgx.CollectRows(rows, pgx.RowTo[[]string])
	harness.NoError(r.b, err)
	r.profile = append(harness.Grid{{r.name + ", per sale", "calls", "plans", "blocks", "planning µs", "execution µs"}}, statements...)
}

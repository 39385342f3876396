//go:build release && linux

package bench

import (
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const (
	coldConnections = 64
	coldWarmUpCarts = 2000 // read before each measurement, so that connections are open and statements prepared
)

// coldSide is a service whose database holds carts, and which is started anew for each measurement.
type coldSide struct {
	name   string
	server *pgtest.Server
	start  func(url string) *harness.Process
	stop   func(*harness.Process)
	carts  []string
}

// coldSample is the result of reading each cart once. All but the rate are per read.
type coldSample struct {
	rate           float64
	node, database float64 // CPU time, in µs
	statements     float64
}

// measureCold compares reads of carts that are not in memory with the reads of the plain PostgreSQL service. Each round
// restarts both services, which take turns at going first.
func measureCold(b *testing.B, res *results) {
	const counting = "shared_preload_libraries=pg_stat_statements"
	sides := [2]*coldSide{{
		name: onPostgres.name, server: startPlainDatabase(b, counting), stop: (*harness.Process).Kill,
		// Reads do not share commits, so more connections than in startOnPostgres only help a distant database.
		start: func(url string) *harness.Process { return startBaseline(b, "postgres", url+"&pool_max_conns=16") },
	}, {
		name: cartdOnPostgres.name, server: pgtest.Start(b, counting),
		start: func(url string) *harness.Process { return startStandalone(b, url) },
		stop:  func(p *harness.Process) { p.Terminate() }, // gives up the lease
	}}
	for _, s := range sides {
		s.fill(b)
	}
	details := harness.Grid{{"cold reads", "per second", "CPU time of the service, µs", "of PostgreSQL, µs", "statements per 100 reads"}}
	for _, distance := range []struct {
		name      string
		roundTrip time.Duration
		floor     float64
	}{{"local database", 0, 1}, {"database 1 ms away", time.Millisecond, 1.5}} {
		var overshoot delayErrors
		urls := [2]string{sides[0].server.URL, sides[1].server.URL}
		if distance.roundTrip > 0 {
			for i, s := range sides {
				urls[i] = (&delayProxy{b, "127.0.0.1", distance.roundTrip / 2, &overshoot}).openDatabase(s.server)
			}
		}
		rate := measurement{name: "cold reads per second vs. plain PostgreSQL, " + distance.name, unit: "×", floor: distance.floor}
		cpu := measurement{name: "their CPU time, with the database's", unit: "×"}
		var all [2][]coldSample
		for round := range *benchRounds {
			for _, i := range []int{round % 2, 1 - round%2} {
				all[i] = append(all[i], sides[i].measure(b, urls[i]))
			}
			plain, ours := all[0][round], all[1][round]
			rate.values = append(rate.values, ours.rate/plain.rate)
			cpu.values = append(cpu.values, (ours.node+ours.database)/(plain.node+plain.database))
		}
		res.measurements = append(res.measurements, rate, cpu)
		if distance.roundTrip > 0 {
			res.measurements = append(res.measurements, measurement{name: "extra delay of the proxy each way, mean", unit: " ms", values: []float64{overshoot.mean().Seconds() * 1000}})
		}
		for i, s := range sides {
			over := func(of func(coldSample) float64) string { return harness.SpreadOf(each(all[i], of)).Text("") }
			details = append(details, []string{
				s.name + ", " + distance.name,
				over(func(t coldSample) float64 { return t.rate }),
				over(func(t coldSample) float64 { return t.node }),
				over(func(t coldSample) float64 { return t.database }),
				over(func(t coldSample) float64 { return 100 * t.statements }),
			})
		}
	}
	res.details = append(res.details, details)
}

func (s *coldSide) fill(b *testing.B) {
	p := s.start(s.server.URL)
	l := &load{tb: b, targets: targetsOf(p)}
	l.prepare(coldWarmUpCarts + benchCarts)
	s.stop(p)
	s.carts = l.carts
	for _, statement := range []string{"CREATE EXTENSION pg_stat_statements", "VACUUM ANALYZE"} {
		harness.NoError(b, pgtest.Exec(s.server.URL, statement))
	}
}

// measure starts the service on url and reads each cart once.
func (s *coldSide) measure(b *testing.B, url string) coldSample {
	p := s.start(url)
	defer s.stop(p)
	running, l := system{[]*harness.Process{p}, []storeServer{s.server}}, &load{tb: b, targets: targetsOf(p)}
	read := func(carts []string) {
		l.each(coldConnections, len(carts), func(c *driver.Client, i int) error {
			a, err := readCart(c, carts[i], 0)
			if err == nil && a.Status != http.StatusOK {
				err = fmt.Errorf("read: %d %s", a.Status, a.Body)
			}
			return err
		})
	}
	read(s.carts[:coldWarmUpCarts])
	if p.Admin != "http://" && p.Status().Carts.Resident > coldWarmUpCarts {
		b.Fatal("the node has carts in memory that were not requested")
	}
	const executed = "SELECT sum(calls) FROM pg_stat_statements"
	statements := queryNumber(b, s.server, executed)
	nodeBefore, databaseBefore := running.cpu(b)
	began := time.Now()
	read(s.carts[coldWarmUpCarts:])
	took := time.Since(began)
	node, database := running.cpu(b)
	return coldSample{
		rate: benchCarts / took.Seconds(), node: (node - nodeBefore) * 1e6 / benchCarts, database: (database - databaseBefore) * 1e6 / benchCarts,
		statements: (queryNumber(b, s.server, executed) - statements) / benchCarts,
	}
}

// openDatabase proxies the server's socket until the test ends, and returns the URL of the proxy.
func (d *delayProxy) openDatabase(server *pgtest.Server) string {
	listener, err := net.Listen("tcp", net.JoinHostPort(d.host, "0"))
	harness.NoError(d.tb, err)
	d.relay(listener, "unix", filepath.Join(server.Dir(), fmt.Sprint(".s.PGSQL.", pgtest.Port)))
	return fmt.Sprintf("postgres://cartd@%s/postgres?sslmode=disable", listener.Addr())
}

// queryNumber runs a query that returns one number.
func queryNumber(tb testing.TB, server *pgtest.Server, query string) (n float64) {
	tb.Helper()
	conn := harness.ConnectTo(tb, server.URL)
	defer func() { _ = conn.Close(tb.Context()) }()
	harness.NoError(tb, conn.QueryRow(tb.Context(), query).Scan(&n))
	return n
}

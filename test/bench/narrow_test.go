//go:build release && linux

package bench

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/rules"
	"cartd/gossip"
	"cartd/internal/demo/network"
	"cartd/internal/node"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const narrowRate = 250_000 // bytes per second

// BenchmarkNarrowWay measures how a new region is filled over a slow network. It joins two regions that have 10,000
// carts, 10 of them of 1 MB. All its links share 2 Mbit/s and have a round-trip time of 100 ms.
func BenchmarkNarrowWay(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes minutes; use make bench-narrow")
	}
	w := &narrowCluster{b: b, network: network.New(1), databases: map[string]string{}, key: strings.TrimSpace(gossip.GenerateKey().Text())}
	b.Cleanup(w.network.Close)
	eu, us := w.startRegion("eu"), w.startRegion("us")
	for _, m := range slices.Concat(eu, us) {
		m.WantReady()
	}
	for n := range 10_000 {
		createSizedCart(eu[0], n < 10)
	}
	harness.Await(b, "both regions have saved all carts", func() bool {
		return len(w.storedCarts("eu")) == 10_000 && summarizeCarts(b, w.databases["eu"]) == summarizeCarts(b, w.databases["us"])
	})
	ids, bytes := w.storedCarts("eu"), 0
	for _, size := range ids {
		bytes += size
	}
	need := time.Duration(bytes) * time.Second / narrowRate

	w.throttle()
	ap := w.startRegion("ap")
	began := time.Now()
	for _, m := range ap {
		m.WantReady()
	}
	var delays []time.Duration
	for n := 0; slices.ContainsFunc(ap, func(m *harness.Member) bool { return len(m.Region().Core().Filling()) > 0 }); n++ {
		if time.Since(began) > 4*need {
			b.Fatalf("region ap has only %d carts after %v\n%s", len(w.storedCarts("ap")), time.Since(began), ap[0].Logs)
		}
		delays = append(delays, replicationDelay(eu[n%2], ap[0]), replicationDelay(us[n%2], ap[1]), replicationDelay(ap[n%2], eu[0]))
	}
	took, has := time.Since(began), w.storedCarts("ap")
	for id := range ids {
		if has[id] == 0 {
			b.Fatalf("region ap reports that it is filled, but cart %x is missing", id)
		}
	}
	slices.Sort(delays)
	b.Logf("%d carts, %d bytes: the bandwidth allows %v, took %v; %d new carts replicated meanwhile; %d links lost", len(ids), bytes,
		need.Round(time.Second), took.Round(time.Second), len(delays), strings.Count(ap[0].Logs.String()+ap[1].Logs.String(), "link down"))
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(took.Seconds()/need.Seconds(), "took/needed")
	b.ReportMetric(float64(delays[len(delays)/2].Milliseconds()), "ms-median-crossing")
	b.ReportMetric(float64(slices.Max(delays).Milliseconds()), "ms-slowest-crossing")
}

// narrowCluster is a set of regions on a simulated network, each with two nodes and a PostgreSQL server.
type narrowCluster struct {
	b       *testing.B
	network *network.Network
	key     string
	regions byte

	databases map[string]string // the URL for each region
}

// startRegion starts a region and returns its nodes.
func (w *narrowCluster) startRegion(name string) (nodes []*harness.Member) {
	w.regions++
	url := pgtest.Start(w.b).URL
	w.databases[name] = url
	for i := range byte(2) {
		addr := netip.AddrFrom4([4]byte{127, 1, w.regions, i + 1})
		args := strings.Fields(fmt.Sprintf("--dev --listen 127.0.0.1:0 --admin-listen 127.0.0.1:0 --drain-time 0 "+
			"--gossip-listen %[1]s:7946 --link-listen %[1]s:7947 --wan-listen %[1]s:7948", addr))
		if i > 0 {
			args = append(args, "--join", addr.Prev().String()+":7946")
		}
		if w.regions > 1 {
			args = append(args, "--join-wan", "127.1.1.1:7948")
		}
		c := harness.ServeConfig(w.b, append(args, "--region", name, "--cluster-key", w.key, "--database-url", url)...)
		host := w.network.Host(fmt.Sprint(name, i), addr)
		w.b.Cleanup(host.Kill)
		c.Hooks.Network = loopbackHost{host}
		m := &harness.Member{Logs: new(harness.LogBuffer), Key: w.key}
		n, err := node.Start(w.b.Context(), c, slog.New(slog.NewJSONHandler(m.Logs, nil)))
		if err != nil {
			w.b.Fatal(err)
		}
		m.Node, m.Process = n, harness.Process{T: w.b, API: "http://" + n.Addr().String(), Admin: "http://" + n.AdminAddr().String()}
		w.b.Cleanup(m.Halt)
		nodes = append(nodes, m)
	}
	return nodes
}

// loopbackHost is a simulated host whose API and admin listeners use the real loopback interface.
type loopbackHost struct{ *network.Host }

func (h loopbackHost) Listen(ctx context.Context, addr string) (net.Listener, error) {
	if addr == "127.0.0.1:0" {
		return gossip.Internet{}.Listen(ctx, addr)
	}
	return h.Host.Listen(ctx, addr)
}

// throttle limits the bandwidth and adds delay between region ap and the other regions, in both directions.
func (w *narrowCluster) throttle() {
	there, back := &network.Bottleneck{Rate: narrowRate}, &network.Bottleneck{Rate: narrowRate}
	for _, old := range []string{"eu0", "eu1", "us0", "us1"} {
		for _, joiner := range []string{"ap0", "ap1"} {
			w.network.Change(old, joiner, func(l *network.Link) { l.Delay, l.Through = 50*time.Millisecond, there })
			w.network.Change(joiner, old, func(l *network.Link) { l.Delay, l.Through = 50*time.Millisecond, back })
		}
	}
}

// createSizedCart creates a cart of one line, or of 1 MB if large is set.
func createSizedCart(m *harness.Member, large bool) {
	path := m.Create(1)
	for batch := 0; large && batch < 20; batch++ {
		adds := make([]string, 20)
		for i := range adds {
			adds[i] = fmt.Sprintf(`{"type":"add","sku":"SKU-%d-%d","title":"%s","image_url":"https://shop.example/%s"}`,
				batch, i, strings.Repeat("t", 450), strings.Repeat("i", 2000))
		}
		if a := m.Must("POST", path+"/operations", `{"operations":[`+strings.Join(adds, ",")+`]}`); a.Status != http.StatusOK {
			m.Process.T.Fatalf("add: %d %s", a.Status, a.Body)
		}
	}
}

// storedCarts returns the encoded size of each cart in a region's database.
func (w *narrowCluster) storedCarts(region string) map[[16]byte]int {
	conn := harness.ConnectTo(w.b, w.databases[region])
	defer func() { _ = conn.Close(w.b.Context()) }()
	rows, err := conn.Query(w.b.Context(), "SELECT id, length(state) FROM carts")
	harness.NoError(w.b, err)
	sizes := map[[16]byte]int{}
	var id []byte
	var size int
	_, err = pgx.ForEachRow(rows, []any{&id, &size}, func() error {
		sizes[[16]byte(id)] = size
		return nil
	})
	harness.NoError(w.b, err)
	return sizes
}

// summarizeCarts returns a text that is equal for databases with the same versions of the same carts.
func summarizeCarts(b *testing.B, url string) (summary string) {
	conn := harness.ConnectTo(b, url)
	defer func() { _ = conn.Close(b.Context()) }()
	const query = "SELECT count(*) || ' carts with the digest ' || coalesce(sum(version), 0) FROM carts"
	harness.NoError(b, conn.QueryRow(b.Context(), query).Scan(&summary))
	return summary
}

// replicationDelay creates a cart on one node and returns the time until it is in the other node's memory. It does not
// request the cart there.
func replicationDelay(from, to *harness.Member) time.Duration {
	id, err := rules.ParseID(strings.TrimPrefix(from.Create(1), "/v1/carts/"))
	if err != nil {
		from.Process.T.Fatal(err)
	}
	began := time.Now()
	harness.Await(from.Process.T, "a new cart has reached the remote region", func() (has bool) {
		to.Service().EachVersion(id, func(first [16]byte, _ uint64) bool {
			has = first == id
			return false
		})
		return has
	})
	return time.Since(began)
}

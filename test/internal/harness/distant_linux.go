package harness

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/wan"
)

// DistantShop is two regions at the ends of a [wan.Link]. The test's requests and the calls to the provider bypass the link.
type DistantShop struct {
	Link      *wan.Link
	Near, Far *LinkedRegion // the ledger is in the database of Near
	Provider  *Provider
}

// LinkedRegion is a region of a [DistantShop]. The URL of its Cluster works only in the namespaces, and that of its Server
// also in the test.
type LinkedRegion struct {
	*Cluster
	Name   string
	End    *wan.End
	Server *pgtest.Server
}

// StartDistantShop starts size nodes in each region, and waits until they are in sync. The link has no delay or loss yet. If
// program is empty, the nodes run this checkout's cartd.
func StartDistantShop(t testing.TB, program string, size int) *DistantShop {
	t.Helper()
	s := &DistantShop{Link: wan.New(t), Provider: StartProvider(t, time.Millisecond)}
	if program == "" {
		program, _ = Build(t)
	}

	key := NewKey(t)
	s.Near = newLinkedRegion(t, "near", key, s.Link.Ends[0])
	s.Far = newLinkedRegion(t, "far", key, s.Link.Ends[1])

	// The docs advise a timeout of at least five round trips, so this one suits up to 400 ms.
	args := append([]string{"--ledger-url", s.Near.URL, "--ledger-timeout", "2s"}, s.Provider.Args...)
	for _, r := range s.Regions() {
		r.End.Import(s.Provider.address)
		r.Args = append(r.Args, args...)
		for range size {
			n := r.LaunchProgram(program, r.End.Address+":0")
			r.Nodes = append(r.Nodes, n)
			args = append(args, "--join-wan", n.WAN)
		}
		r.AwaitLinked()
	}
	s.AwaitInSync()
	return s
}

// Regions returns both regions.
func (s *DistantShop) Regions() []*LinkedRegion { return []*LinkedRegion{s.Near, s.Far} }

// AwaitInSync is [AwaitRegions] for both regions.
func (s *DistantShop) AwaitInSync() {
	s.Near.T.Helper()
	AwaitRegions(s.Near.T, []*Cluster{s.Near.Cluster, s.Far.Cluster})
}

func newLinkedRegion(t testing.TB, name, key string, end *wan.End) *LinkedRegion {
	t.Helper()
	anyPort := end.Address + ":0"
	args := []string{"--region", name, "--link-listen", anyPort, "--wan-listen", anyPort}

	r := &LinkedRegion{Name: name, End: end}
	r.Cluster = &Cluster{T: t, Key: key, Args: args, launcher: r.launchInside}
	r.startDatabase()
	return r
}

// startDatabase starts a server that requires TLS and a password, because they add round trips to every new connection.
func (r *LinkedRegion) startDatabase() {
	t := r.T
	t.Helper()
	r.Server = pgtest.StartWith(t, pgtest.Options{Namespace: string(r.End.Namespace), Address: r.End.Address})
	r.URL = "postgres://shop:secret@" + r.End.Address + "/postgres?sslmode=require"

	cert, key := filetest.WriteCertificate(t, r.Server.Dir(), "database")
	pgtest.User(t, cert)
	pgtest.User(t, key)
	for _, statement := range []string{
		"CREATE ROLE shop LOGIN PASSWORD 'secret'",
		"ALTER DATABASE postgres OWNER TO shop",
		"ALTER SYSTEM SET ssl = on",
		"ALTER SYSTEM SET ssl_cert_file = '" + cert + "'",
		"ALTER SYSTEM SET ssl_key_file = '" + key + "'",
	} {
		NoError(t, pgtest.Exec(r.Server.URL, statement))
	}
	const access = "local all all trust\nhostssl all shop samenet scram-sha-256\n"
	NoError(t, os.WriteFile(filepath.Join(r.Server.Dir(), "data", "pg_hba.conf"), []byte(access), 0o600))

	r.Server.Stop(t)
	r.Server.Restart(t)
}

func (r *LinkedRegion) launchInside(cartd string, args []string) *Process {
	r.T.Helper()
	p := LaunchCommand(r.T, r.End.Command(cartd, args...))
	for _, url := range []*string{&p.API, &p.Admin} {
		if address, serves := strings.CutPrefix(*url, "http://"); serves {
			*url = "http://" + r.End.Publish(address)
		}
	}
	return p
}

// AnyNode returns a random node, as a load balancer would choose it.
func (r *LinkedRegion) AnyNode(random *rand.Rand) *ClusterNode {
	return r.Node(random.IntN(len(r.Nodes)))
}

// PricedLine returns the body of a request that adds one unit with a price. The node must run with --dev.
func PricedLine(sku string) string {
	return fmt.Sprintf(`{"sku":%q,"unit_price":{"amount":%d,"currency":"EUR"}}`, sku, ShopPrice)
}

// PricedCart returns the body of a request that creates a cart of random products, each a [PricedLine].
func PricedCart(random *rand.Rand, lines int) string {
	items := make([]string, lines)
	for i := range items {
		items[i] = PricedLine(fmt.Sprintf("SKU-%d-%d", i, random.IntN(1000)))
	}
	return `{"currency":"EUR","line_items":[` + strings.Join(items, ",") + `]}`
}

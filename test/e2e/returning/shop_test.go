//go:build e2e

package returning

import (
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"cartd/cart/postgres"
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/wallclock"
	"cartd/test/internal/harness"
)

const day = 24 * time.Hour

// The ledger has its own database, so that it can fail before the carts do.
const (
	cartsDatabase  = "carts"
	ledgerDatabase = "ledger"
)

var databases = []string{cartsDatabase, ledgerDatabase}

var buildClocked = sync.OnceValues(func() (string, error) {
	cartd := filepath.Join(harness.Dir(), "cartd-clocked")
	return cartd, wallclock.Build(context.Background(), testutil.Path("cmd", "cartd"), cartd)
})

// shop is a cluster with its databases, a login provider and a webhook receiver, which share one calendar.
type shop struct {
	harness.Cluster // the running nodes

	t         *testing.T
	cartd     string
	server    *pgtest.Server
	clockFile string
	products  string
	today     int // in days since the start

	mu       sync.Mutex
	loginKey ed25519.PrivateKey
	notified []string // the checkout or cart of each webhook
}

func newShop(t *testing.T) *shop {
	t.Helper()
	cartd, err := buildClocked()
	harness.NoError(t, err)

	s := &shop{t: t, cartd: cartd, clockFile: filepath.Join(t.TempDir(), "clock"), products: filepath.Join(t.TempDir(), "products.csv")}
	s.server = pgtest.Start(t, "max_connections=300", "search_path=public,clock,pg_catalog")
	for _, name := range databases {
		s.administer("CREATE DATABASE " + name)
	}
	s.setDay(0)
	s.setPrice(10)
	s.rotateLoginKey()

	mux := http.NewServeMux()
	mux.HandleFunc("/jwks", s.serveKeys)
	mux.HandleFunc("/webhook", s.receiveWebhook)
	others := httptest.NewServer(mux)
	t.Cleanup(others.Close)

	s.T = t
	s.Args = slices.Concat(harness.ServeArgs(), harness.TokenFlags("--jwks", others.URL+"/jwks"), []string{
		"--database-url", s.url(cartsDatabase), "--ledger-url", s.url(ledgerDatabase),
		"--cluster-key-file", harness.NewKey(t), "--customer-key-file", harness.NewKey(t),
		"--gossip-listen", "127.0.0.1:0", "--link-listen", "127.0.0.1:0", "--drain-time", "0s", "--flush-time", "2s",
		"--webhook-url", others.URL + "/webhook", "--webhook-secret-file", filetest.New(t, harness.NewWebhookSecret()),
		"--abandoned-after", "0", // otherwise a node that runs for a minute reports the old carts from the spill file
		"--products", s.products, "--products-fallback",
	})
	return s
}

func (s *shop) url(database string) string {
	return strings.Replace(s.server.URL, "/postgres?", "/"+database+"?", 1)
}

func (s *shop) administer(statement string) {
	s.t.Helper()
	harness.NoError(s.t, pgtest.Exec(s.server.URL, statement))
}

// setDay moves all clocks. No node may be running, because it would distrust its clock after such a step.
//
// The database's clock functions are shadowed through the search path. That leaves out CURRENT_TIMESTAMP, so after the first day,
// nodes do not retain each other's sales.
func (s *shop) setDay(today int) {
	s.t.Helper()
	s.today = today
	harness.NoError(s.t, wallclock.Set(s.clockFile, time.Duration(today)*day))

	const shadow = `CREATE SCHEMA IF NOT EXISTS clock;
		CREATE OR REPLACE FUNCTION clock.now() RETURNS TIMESTAMPTZ STABLE RETURN pg_catalog.now() + INTERVAL '%[1]d hours';
		CREATE OR REPLACE FUNCTION clock.clock_timestamp() RETURNS TIMESTAMPTZ RETURN pg_catalog.clock_timestamp() + INTERVAL '%[1]d hours'`
	for _, name := range databases {
		harness.NoError(s.t, pgtest.Exec(s.url(name), fmt.Sprintf(shadow, today*24)))
	}
}

func (s *shop) now() time.Time { return time.Now().Add(time.Duration(s.today) * day) }

// setPurgeTimers sets the purge's timers as if earlier processes had run for that long, until now. After a day, the next nodes sweep
// and purge half a minute after their start. After no time, they wait for an hour.
func (s *shop) setPurgeTimers(ran time.Duration) {
	s.t.Helper()
	db, err := postgres.Open(s.t.Context(), s.url(cartsDatabase), postgres.Options{})
	harness.NoError(s.t, err)
	defer func() { harness.NoError(s.t, db.Close()) }()

	timer := fmt.Sprintf(`{"ran_ns":%d,"time":%q}`, ran, s.now().Format(time.RFC3339))
	harness.NoError(s.t, db.PutPurgeTimers(s.t.Context(), fmt.Appendf(nil, `{"round":%[1]s,"many":%[1]s,"overdue":%[1]s}`, timer)))
}

// start adds a node for each data directory, waits until the cluster can sell, and returns the last node.
func (s *shop) start(dirs ...string) (last *harness.ClusterNode) {
	s.t.Helper()
	for _, dir := range dirs {
		cmd := exec.Command(s.cartd, slices.Concat(s.Args, []string{"--data-dir", dir})...)
		cmd.Env = []string{wallclock.Variable + "=" + s.clockFile}
		for _, n := range s.Nodes {
			cmd.Args = append(cmd.Args, "--join", n.Gossip)
		}

		last = &harness.ClusterNode{Process: harness.LaunchCommand(s.t, cmd)}
		if last.API == "" {
			s.t.Fatalf("cartd did not start:\n%s", last.Output())
		}
		last.Gossip = last.Status().Node.GossipAddress
		s.Nodes = append(s.Nodes, last)
	}

	s.AwaitLinked()
	s.Placed()
	for _, n := range s.Nodes {
		harness.Await(s.t, "the node has compared its ledger", func() bool {
			c := n.Status().Checkout
			return c.LedgerID != "" && !c.Uncompared
		})
	}
	return last
}

// stop stops nodes cleanly.
func (s *shop) stop(nodes ...*harness.ClusterNode) {
	s.t.Helper()
	for _, n := range nodes {
		harness.NoError(s.t, n.Cmd.Process.Signal(syscall.SIGTERM))
	}
	for _, n := range nodes {
		if code := n.ExitCode(); code != 0 {
			s.t.Fatalf("exit code %d:\n%s", code, n.Output())
		}
	}
	s.Nodes = slices.DeleteFunc(s.Nodes, (*harness.ClusterNode).Ended)
}

// awaitSaved waits until the database has all carts.
func (s *shop) awaitSaved() {
	s.t.Helper()
	for _, n := range s.Nodes {
		harness.Await(s.t, "all carts are saved", func() bool { return n.Status().Carts.Unsaved == 0 })
	}
}

// cutOff starts an outage of a database, and returns the function that ends it. Restarting the server would hide a fault, because a
// fingerprint excuses missing carts after a restart.
func (s *shop) cutOff(database string) (end func()) {
	s.t.Helper()
	s.administer("ALTER DATABASE " + database + " ALLOW_CONNECTIONS FALSE")
	s.administer("SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE datname = '" + database + "'")
	return func() { s.administer("ALTER DATABASE " + database + " ALLOW_CONNECTIONS TRUE") }
}

// loseCommits undoes all that work commits, like a failover to a lagging standby. No node may run before or after work.
func (s *shop) loseCommits(work func()) {
	s.t.Helper()
	for _, name := range databases {
		s.administer(fmt.Sprintf("CREATE DATABASE standby_%[1]s TEMPLATE %[1]s", name))
	}
	work()
	for _, name := range databases {
		s.administer("DROP DATABASE " + name)
		s.administer(fmt.Sprintf("ALTER DATABASE standby_%[1]s RENAME TO %[1]s", name))
	}
}

// has reports whether a query finds a row.
func (s *shop) has(database, query string, args ...any) bool {
	s.t.Helper()
	return harness.Query(s.t, s.url(database), "SELECT (EXISTS ("+query+"))::TEXT", args...) == "true"
}

// tablesWith returns the tables that contain text, also as part of a binary value.
func (s *shop) tablesWith(text string) (found []string) {
	s.t.Helper()
	for _, name := range databases {
		conn := harness.ConnectTo(s.t, s.url(name))
		for _, table := range harness.TablesOf(s.t, conn) {
			var has bool
			query := "SELECT EXISTS (SELECT FROM " + table + " AS t WHERE strpos(t::TEXT, $1) > 0 OR strpos(t::TEXT, $2) > 0)"
			harness.NoError(s.t, conn.QueryRow(s.t.Context(), query, text, hex.EncodeToString([]byte(text))).Scan(&has))
			if has {
				found = append(found, table)
			}
		}
		harness.NoError(s.t, conn.Close(s.t.Context()))
	}
	return found
}

// setPrice writes the products file, with a price in euros for the SKU repriced.
func (s *shop) setPrice(price int) {
	s.t.Helper()
	file := fmt.Sprintf("sku,title,price,currency\n%s,Product,%d.00,EUR\n", repriced, price)
	for _, sku := range []string{saved, unsaved, later} {
		file += sku + ",Product,1.00,EUR\n"
	}
	filetest.Replace(s.t, s.products, file)
}

func (s *shop) rotateLoginKey() {
	_, key, err := ed25519.GenerateKey(nil)
	harness.NoError(s.t, err)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.loginKey = key
}

func (s *shop) serveKeys(w http.ResponseWriter, _ *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, _ = io.WriteString(w, harness.JWKS(s.loginKey)) // the node retries
}

// login returns the header of a customer whose token outlasts the test's calendar.
func (s *shop) login() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	claims := jwt.MapClaims{"iss": "login", "aud": "carts", "sub": "visitor", "exp": time.Now().Add(1000 * day).Unix()}
	token, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(s.loginKey)
	harness.NoError(s.t, err)
	return []string{"Authorization", "Bearer " + token}
}

// receiveWebhook does not verify the signature, whose time is ahead of the real one.
func (s *shop) receiveWebhook(w http.ResponseWriter, r *http.Request) {
	var event struct {
		Type, Timestamp string
		Data            struct{ ID string }
	}
	if err := json.NewDecoder(r.Body).Decode(&event); err != nil {
		w.WriteHeader(http.StatusBadRequest) // the sender was killed
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.notified = append(s.notified, event.Data.ID)
	s.t.Logf("webhook %s of %s for %s", event.Type, event.Timestamp, event.Data.ID)
}

// takeWebhooks waits until the outbox is empty, and returns the subjects of the webhooks since the last call.
func (s *shop) takeWebhooks() (subjects []string) {
	s.t.Helper()
	harness.Await(s.t, "all webhooks are sent", func() bool { return !s.has(ledgerDatabase, "SELECT FROM cartd_ledger_outbox") })

	s.mu.Lock()
	defer s.mu.Unlock()
	subjects, s.notified = s.notified, nil
	return subjects
}

//go:build e2e

package cluster

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"cartd/gossip"
	"cartd/internal/base/fileutil"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// publicRegion is a region of five nodes without --dev, with two owners per cart.
type publicRegion struct {
	files           map[string]string // paths by flag name
	members         []*harness.Member
	nodes           []*harness.Process // clients of members, in the same order
	clusterKey      string
	bearer, keyLine string // a back end's Authorization value, and its line in the API keys file
}

func newPublicRegion(t *testing.T) *publicRegion {
	t.Helper()
	key, line := harness.APIKey(t, "--scope", "storefront")
	r := &publicRegion{clusterKey: gossip.GenerateKey().Text(), bearer: "Bearer " + key, keyLine: line}
	r.files = map[string]string{status.ClusterKeysFile: filetest.New(t, r.clusterKey), status.APIKeysFile: filetest.New(t, line)}
	args := []string{
		"--cluster-key-file", r.files[status.ClusterKeysFile], "--gossip-listen", "127.0.0.1:0", "--link-listen", "127.0.0.1:0", "--replicas", "2",
		"--drain-time", "0s", "--api-keys-file", r.files[status.APIKeysFile], "--log-requests", "all", "--otlp-endpoint", startCollector(t, "").URL,
	}
	for range 5 {
		m := harness.StartWithoutDev(t, append(args, "--data-dir", t.TempDir())...)
		r.members, r.nodes = append(r.members, m), append(r.nodes, &m.Process)
		args = append(args, "--join", m.Region().Status().Self.GossipAddr)
	}
	harness.AwaitPlaced(t, r.members...)
	return r
}

// replace rewrites the file that flag names, and makes every node reload it.
func (r *publicRegion) replace(t *testing.T, flag, content string) {
	t.Helper()
	filetest.Replace(t, r.files[flag], content)
	for _, m := range r.members {
		m.Reload()
	}
}

// TestSecurityInRegion checks that authorization does not depend on which node receives a request or which node serves
// it.
func TestSecurityInRegion(t *testing.T) {
	t.Parallel()
	r := newPublicRegion(t)
	t.Run("tickets", r.testTickets)
	t.Run("revoked key", r.testRevokedKey)
	t.Run("traceparent", r.testTraceparent)
	t.Run("erased cart", r.testErasedCart)
	t.Run("gift", r.testGift)
	t.Run("dev", r.testDev)
	t.Run("tickets in a rotation", r.testTicketsInRotation)
}

func (r *publicRegion) testTickets(t *testing.T) {
	c := harness.NewGuestCart(t, r.nodes[0])
	for _, maker := range r.nodes {
		c.ExpectTicket(t, http.StatusOK, c.Ticket(t, maker), r.nodes...)
	}
	c.ExpectTicket(t, http.StatusNotFound, c.TicketFromBackup(t, time.Minute), r.nodes...)
}

func (r *publicRegion) testTicketsInRotation(t *testing.T) {
	c, fresh := harness.NewGuestCart(t, r.nodes[0]), gossip.GenerateKey().Text()
	r.replace(t, status.ClusterKeysFile, r.clusterKey+"\n"+fresh)
	before := c.Ticket(t, r.nodes[0])
	r.replace(t, status.ClusterKeysFile, fresh+"\n"+r.clusterKey)
	after := c.Ticket(t, r.nodes[0])
	c.ExpectTicket(t, http.StatusOK, before, r.nodes...)
	r.replace(t, status.ClusterKeysFile, fresh)
	c.ExpectTicket(t, http.StatusOK, after, r.nodes...)
	c.ExpectTicket(t, http.StatusNotFound, before, r.nodes...)
}

// testRevokedKey removes a key from the API keys file and adds a malformed line at the same time. The revocation must
// still take effect, also for open streams.
func (r *publicRegion) testRevokedKey(t *testing.T) {
	key, line := harness.APIKey(t, "--scope", "admin")
	r.replace(t, status.APIKeysFile, r.keyLine+line)
	c := harness.NewGuestCart(t, r.nodes[0])
	var revoked, good []io.Reader
	for _, at := range r.nodes {
		revoked, good = append(revoked, c.Stream(t, at, "Bearer "+key)), append(good, c.Stream(t, at, r.bearer))
	}
	r.replace(t, status.APIKeysFile, "a mistake\n"+r.keyLine)
	const email = "ada@example.org"
	harness.Expect(t, http.StatusOK, r.nodes[0], "PATCH", c.Path, `{"email":"`+email+`"}`, "Cart-Token", c.Token)
	shows := func(stream io.Reader) bool {
		lines := bufio.NewScanner(stream)
		for lines.Scan() {
			if strings.Contains(lines.Text(), email) {
				return true
			}
		}
		if err := lines.Err(); err != nil {
			t.Error(err)
		}
		return false
	}
	for i, at := range r.nodes {
		if toRevoked, toGood := shows(revoked[i]), shows(good[i]); toRevoked || !toGood {
			t.Errorf("node %d streamed the change to the revoked key: %v, to the valid key: %v; want false, true", i, toRevoked, toGood)
		}
		harness.Expect(t, http.StatusUnauthorized, at, "GET", c.Path, "", "Authorization", "Bearer "+key)
	}
}

// testTraceparent checks that a node continues a back end's trace but not a shopper's. It finds the trace ids in the
// request log.
func (r *publicRegion) testTraceparent(t *testing.T) {
	c := harness.NewGuestCart(t, r.nodes[0])
	shoppers, backEnds := strings.Repeat("a", 32), strings.Repeat("b", 32)
	for i, m := range r.members {
		name := fmt.Sprint("shopper-", i)
		harness.Expect(t, http.StatusOK, &m.Process, "GET", c.Path, "", "Cart-Token", c.Token, "Traceparent", "00-"+shoppers+"-b7ad6b7169203331-01", "X-Request-Id", name)
		harness.Expect(t, http.StatusOK, &m.Process, "GET", c.Path, "", "Authorization", r.bearer, "Traceparent", "00-"+backEnds+"-b7ad6b7169203331-01")
		harness.Await(t, "both requests are logged", func() bool {
			return strings.Contains(m.Logs.String(), name) && strings.Contains(m.Logs.String(), backEnds)
		})
	}
	for i, m := range r.members {
		if strings.Contains(m.Logs.String(), shoppers) {
			t.Errorf("node %d continued a shopper's trace", i)
		}
	}
}

func (r *publicRegion) testErasedCart(t *testing.T) {
	erased, kept := harness.NewGuestCart(t, r.nodes[0]), harness.NewGuestCart(t, r.nodes[0])
	harness.Await(t, "the cart is erased", func() bool {
		a, err := r.nodes[0].Call("DELETE", erased.Path, "", "Cart-Token", erased.Token, "Cart-Context", erased.Context)
		return err == nil && a.Status == http.StatusNotFound
	})
	for _, at := range r.nodes {
		harness.Expect(t, http.StatusNotFound, at, "GET", erased.Path, "", "Cart-Context", erased.Context, "Cart-Token", erased.Token)
		harness.Expect(t, http.StatusNotFound, at, "POST", erased.Path+"/line-items", harness.OneTee, "Cart-Context", erased.Context, "Authorization", r.bearer)
	}
	var requests sync.WaitGroup // concurrent, because each request waits for the cart
	for i, at := range r.nodes {
		for name, c := range map[string]harness.GuestCart{"an erased cart": erased, "another shopper's cart": kept} {
			requests.Go(func() {
				if a, err := at.Call("GET", c.Path, "", "Cart-Context", c.Context); err != nil || a.Status != http.StatusServiceUnavailable {
					t.Errorf("node %d lets an unauthorized caller distinguish %s from an unknown cart: %d, %v", i, name, a.Status, err)
				}
			})
		}
	}
	requests.Wait()
}

func (r *publicRegion) testGift(t *testing.T) {
	c := harness.NewGuestCart(t, r.nodes[0])
	seen := c.Context
	for _, at := range r.nodes {
		a := harness.Expect(t, http.StatusOK, at, "POST", c.Path+"/line-items", harness.GiftLine, "Authorization", r.bearer, "Cart-Context", seen)
		line := c.Path + "/line-items/" + a.Cart.LineItems[0].ID
		shopper := []string{"Cart-Token", c.Token, "Cart-Context", a.Header.Get("Cart-Context")}
		harness.Expect(t, http.StatusUnprocessableEntity, at, "PATCH", line, `{"quantity":500}`, shopper...)
		harness.Expect(t, http.StatusUnprocessableEntity, at, "PATCH", line, `{"quantity_delta":1}`, shopper...)
		harness.Expect(t, http.StatusUnprocessableEntity, at, "POST", c.Path+"/line-items", `{"sku":"MUG"}`, shopper...)
		seen = harness.Expect(t, http.StatusOK, at, "PATCH", line, `{"quantity":1}`, shopper...).Header.Get("Cart-Context")
	}
}

// testDev joins a node with --dev to the region, as an operator might for debugging. That must not open carts to the
// clients of the other nodes.
func (r *publicRegion) testDev(t *testing.T) {
	devNode := harness.StartMember(t, r.clusterKey, r.members, "--data-dir", t.TempDir(), "--replicas", "2", "--drain-time", "0s")
	harness.AwaitPlaced(t, append(slices.Clone(r.members), devNode)...)
	c := harness.NewGuestCart(t, &devNode.Process)
	c.ExpectClosed(t, r.nodes...)
	c.ExpectOpen(t, &devNode.Process)
	if !strings.Contains(devNode.Logs.String(), "this node and a peer differ in --dev") {
		t.Errorf("the --dev node served no forwarded request, or logged no warning:\n%s", devNode.Logs)
	}
}

// TestTicketsOfLoneNode checks that a standalone node signs tickets with its own key, which survives a restart if the
// node has a data directory.
func TestTicketsOfLoneNode(t *testing.T) {
	t.Parallel()
	restart := func(t *testing.T, status int, meanwhile func(), args ...string) {
		t.Helper()
		m := harness.StartWithoutDev(t, args...)
		c := harness.NewGuestCart(t, &m.Process)
		ticket := c.Ticket(t, &m.Process)
		c.ExpectTicket(t, http.StatusOK, ticket, &m.Process)
		c.ExpectTicket(t, http.StatusNotFound, c.TicketFromBackup(t, time.Minute), &m.Process)
		m.Halt()
		meanwhile()
		m = harness.StartWithoutDev(t, args...)
		c.ExpectTicket(t, status, ticket, &m.Process)
		c.ExpectTicket(t, http.StatusOK, c.Ticket(t, &m.Process), &m.Process)
		m.Halt()
	}
	t.Run("file", func(t *testing.T) {
		dir := t.TempDir()
		key := filepath.Join(dir, "cartd-tickets.key")
		restart(t, http.StatusOK, func() {}, "--data-dir", dir)
		restart(t, http.StatusNotFound, func() { filetest.Replace(t, key, "cut off") }, "--data-dir", dir)
		if info, err := os.Stat(key); err != nil || fileutil.OthersMayRead(info) {
			t.Errorf("the ticket key is missing or readable by other users: %v", err)
		}
	})
	t.Run("database", func(t *testing.T) {
		url := pgtest.New(t)
		restart(t, http.StatusNotFound, func() {}, "--database-url", url)
		restart(t, http.StatusOK, func() {}, "--database-url", url, "--data-dir", filepath.Join(t.TempDir(), "new"))
	})
}

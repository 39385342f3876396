package node

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/gossip/replication"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// askPublic sends a request to n's public listener.
func askPublic(t *testing.T, n *Node, method, path, body string) (status int, responseBody string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+n.Addr().String()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	r.Close = true
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(text)
}

func wantNewCart(t *testing.T, n *Node, want int) {
	t.Helper()
	if status, body := askPublic(t, n, "POST", "/v1/carts", `{"currency":"EUR"}`); status != want {
		t.Errorf("got %d for a new cart, want %d: %s", status, want, body)
	}
}

// awaitUnavailable waits until n is unready for the given reason, and checks that it neither denies nor creates carts.
func awaitUnavailable(t *testing.T, n *Node, reason string) {
	t.Helper()
	await(t, "the node is refused", func() bool {
		checks, _ := n.checks()
		return strings.Contains(checks["joining"], reason)
	})
	await(t, "the node no longer denies carts", func() bool {
		status, body := askPublic(t, n, "GET", "/v1/carts/"+rules.NewID().String(), "")
		return status == http.StatusServiceUnavailable && strings.Contains(body, "not been admitted")
	})
	wantNewCart(t, n, http.StatusServiceUnavailable)
}

// startSQLiteSeed returns an active node. It is not ready, because it has no peer that could hold writes.
func startSQLiteSeed(t *testing.T) *Node {
	t.Helper()
	n := mustStart(t, regionConfig(t, ""))
	await(t, "the seed is active", func() bool { return n.region.Status().Self.State == replication.Active })
	return n
}

func TestNodeWithARejectedKeyIsUnavailable(t *testing.T) {
	t.Parallel()
	seed := startSQLiteSeed(t)
	c := regionConfig(t, "")
	c.Cluster.Join = []string{seed.region.Status().Self.GossipAddr}
	awaitUnavailable(t, mustStart(t, c), "the cluster key was rejected")
}

func TestNodeWithARejectedRegionNameIsUnavailable(t *testing.T) {
	t.Parallel()
	seed := startSQLiteSeed(t)
	c := peerConfig(t, seed, "")
	c.Cluster.Region = "mistyped"
	awaitUnavailable(t, mustStart(t, c), "the region name was rejected")
}

func TestNodeWithAnotherDatabaseIsUnavailable(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	seed := startSeed(t, pgtest.New(t))
	c := peerConfig(t, seed, pgtest.New(t))
	c.Cluster.DrainTime = 3 * time.Second
	stray := mustStart(t, c)
	awaitUnavailable(t, stray, "uses another database")
	wantNewCart(t, seed, http.StatusCreated)

	// A draining node is no newcomer, so its admission no longer reports the refusal.
	var stopping sync.WaitGroup
	defer stopping.Wait()
	stopping.Go(func() {
		if err := stray.Stop(); err != nil {
			t.Error(err)
		}
	})
	await(t, "the node is draining", func() bool { return stray.region.Status().Self.State == replication.Draining })
	wantNewCart(t, stray, http.StatusServiceUnavailable)
}

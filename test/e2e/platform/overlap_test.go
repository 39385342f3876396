//go:build e2e && unix

package platform

import (
	"bufio"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func wantUnits(t *testing.T, at *harness.Process, path string, want int64) {
	t.Helper()
	if got := harness.Expect(t, http.StatusOK, at, "GET", path, "").Cart.TotalQuantity; got != want {
		t.Fatalf("the cart has %d units, want %d", got, want)
	}
}

func addUnit(t *testing.T, at *harness.Process, path string) {
	t.Helper()
	harness.Expect(t, http.StatusOK, at, "POST", path+"/line-items", harness.OneTee)
}

func TestOverlapBehindAPoolerAndThroughAFailover(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	bouncer := primary.Bouncer(t)
	old := harness.StartOn(t, "--database-url", bouncer.URL("postgres"))
	path := old.Create(1)
	standby := primary.Standby(t)
	next := harness.StartOn(t, "--database-url", bouncer.URL("postgres"))
	addUnit(t, next, path)
	wantUnits(t, old, path, 2)

	primary.Kill(t)
	standby.Promote(t)
	bouncer.Lead(t, standby)
	addUnit(t, old, path)
	wantUnits(t, next, path, 3)
	addUnit(t, old, path)
	old.Terminate()
	awaitAlone(t, next)
	wantUnits(t, next, path, 4)
}

func TestPausedInstanceLosesItsLease(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	old := harness.StartOn(t, "--database-url", url)
	path := old.Create(1)
	old.Freeze()
	next := harness.StartOn(t, "--database-url", url)
	addUnit(t, next, path)
	harness.NoError(t, old.Cmd.Process.Signal(syscall.SIGCONT))
	wantUnits(t, old, path, 2)
	addUnit(t, old, path)
	wantUnits(t, next, path, 3)
}

func TestEventStreamsAcrossInstances(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	a, b := harness.StartOn(t, "--database-url", url), harness.StartOn(t, "--database-url", url)
	c := harness.NewGuestCart(t, a)
	c.ExpectTicket(t, http.StatusOK, c.Ticket(t, a), a, b)
	c.ExpectTicket(t, http.StatusOK, c.Ticket(t, b), a, b)
	events := bufio.NewScanner(c.Stream(t, a, ""))
	addUnit(t, b, c.Path)
	for events.Scan() {
		if strings.Contains(events.Text(), "TEE-RED") {
			return
		}
	}
	t.Errorf("the stream ended without the other instance's write: %v", events.Err())
}

func TestStandaloneNodeDrains(t *testing.T) {
	t.Parallel()
	p := harness.Start(t, t.TempDir(), "--drain-time", "1m")
	harness.NoError(t, p.Cmd.Process.Signal(syscall.SIGTERM))
	harness.Await(t, "the node is unready", func() bool { return p.ReadyStatus() != http.StatusOK })
	if a := p.Must("GET", p.Create(1), ""); a.Status != http.StatusOK || !a.Closes {
		t.Errorf("a draining node responded with %d, closes: %v; want it to serve and close connections", a.Status, a.Closes)
	}
}

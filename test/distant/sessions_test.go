//go:build release && linux

package distant

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/internal/base/retry"
	"cartd/test/internal/harness"
)

// sessionTimeout is how long the ledger's server may keep a dead session: a minute, and some slack. Linux's default is two hours.
const sessionTimeout = 90 * time.Second

type session struct {
	PID    int
	Client string // address and port
}

// farSessions returns the far region's sessions on the ledger's server.
func farSessions(t *testing.T, shop *harness.DistantShop) []session {
	t.Helper()
	conn := harness.ConnectTo(t, shop.Near.Server.URL)
	defer func() { harness.NoError(t, conn.Close(t.Context())) }()

	const query = "SELECT pid, host(client_addr) || ':' || client_port FROM pg_stat_activity WHERE host(client_addr) = $1"
	rows, err := conn.Query(t.Context(), query, shop.Far.End.Address)
	harness.NoError(t, err)
	sessions, err := pgx.CollectRows(rows, pgx.RowToStructByPos[session])
	harness.NoError(t, err)
	return sessions
}

// abandonedSessions returns the sessions whose sockets the far region has closed.
func abandonedSessions(t *testing.T, shop *harness.DistantShop) []session {
	t.Helper()
	sessions := farSessions(t, shop)
	sockets := strings.Fields(shop.Far.End.Run(t, "ss", "-tn", "state", "established", "dst", shop.Near.End.Address))
	return slices.DeleteFunc(sessions, func(s session) bool { return slices.Contains(sockets, s.Client) })
}

// wantSessionsEnded waits until the server has ended the dead sessions. After a failure the test goes on, to reach its audits.
func wantSessionsEnded(t *testing.T, shop *harness.DistantShop, dead []session, deadline time.Time) {
	t.Helper()
	for {
		left := slices.DeleteFunc(farSessions(t, shop), func(s session) bool { return !slices.Contains(dead, s) })
		if len(left) == 0 {
			return
		}
		if time.Now().After(deadline) {
			t.Errorf("the ledger's server still has %d of %d dead sessions after %v", len(left), len(dead), sessionTimeout)
			return
		}
		retry.Sleep(t.Context(), time.Second)
	}
}

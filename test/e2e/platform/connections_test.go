//go:build e2e

package platform

import (
	"testing"

	"cartd/cart/postgres"
	"cartd/internal/base/pg"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// The deployment page promises that two nodes with this parameter fit a database plan of 20 connections.
func TestPoolsFitASmallPlan(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t) + "&pool_max_conns=2"
	carts, err := postgres.Open(t.Context(), url, postgres.Options{})
	harness.NoError(t, err)
	defer carts.Close()
	ledger, err := pg.Open(url, pg.DBOptions{})
	harness.NoError(t, err)
	defer ledger.Close()
	pools := carts.Stats()
	if got := pools.Writers.Max + pools.Readers.Max + ledger.MaxConns(); got != 9 {
		t.Errorf("a node's pools have %d connections, want 9", got)
	}
}

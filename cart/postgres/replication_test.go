package postgres

import (
	"strings"
	"testing"

	"cartd/cart/store"
	"cartd/internal/testutil/pgtest"
)

func TestReplication(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	s := open(t, server.URL, Options{})
	execute(t, server.URL, "CREATE ROLE clerk LOGIN IN ROLE pg_read_all_data")
	clerk := open(t, strings.Replace(server.URL, "cartd@", "clerk@", 1), Options{})
	want := func(s *Store, what string, holds func(store.Replication) bool) {
		t.Helper()
		await(t, "Replication does not report: "+what, func() bool {
			status, err := s.Replication(background)
			return err == nil && holds(status)
		})
	}
	want(s, "no standby", func(status store.Replication) bool { return !status.Standbys })
	standby := server.Standby(t)
	want(s, "a standby that has caught up", func(status store.Replication) bool { return status.Standbys && status.Copied >= status.Written })
	want(clerk, "a standby at an unknown position", func(status store.Replication) bool { return status.Standbys && status.Copied == 0 })
	standby.Stop(t)
	execute(t, server.URL, "SELECT pg_create_physical_replication_slot('away', TRUE)")
	commit(t, s, newBasket().add(t, "apples"))
	want(clerk, "a lagging standby", func(status store.Replication) bool {
		return status.Standbys && status.Copied > 0 && status.Copied < status.Written
	})
}

package postgres_test

import (
	"testing"

	"cartd/cart/postgres"
	"cartd/internal/testutil/pgtest"
)

func TestOnlyOldProbesAreDeleted(t *testing.T) {
	url := pgtest.New(t)
	s, err := postgres.Open(t.Context(), url, postgres.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	if err := pgtest.Exec(url, "INSERT INTO cartd_probes VALUES (1, now() - INTERVAL '61 seconds')"); err != nil {
		t.Fatal(err)
	}
	for _, value := range []int64{2, 2, 3} { // a write is repeated after a broken connection
		if err := s.WriteProbe(t.Context(), value); err != nil {
			t.Fatal(err)
		}
	}
	hasRecent, hasOld, err := s.FindProbes(t.Context(), 2, 1)
	if err != nil || !hasRecent || hasOld {
		t.Errorf("found the recent probe: %t, the old one: %t, error: %v", hasRecent, hasOld, err)
	}
}

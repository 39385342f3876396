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

// Under a stricter level, concurrent probes abort each other, and an undecided comparison admits any node.
func TestProbesAreWrittenUnderReadCommitted(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "default_transaction_isolation=serializable")
	for name, urlOf := range map[string]func(*testing.T) string{
		"direct": func(t *testing.T) string { return server.Database(t, "direct") },
		"pooled": func(t *testing.T) string { return server.Bouncer(t, "pool_mode=transaction").URL("postgres") },
	} {
		t.Run(name, func(t *testing.T) {
			url := urlOf(t)
			s, err := postgres.Open(t.Context(), url, postgres.Options{})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = s.Close() })
			err = pgtest.Exec(url, `ALTER TABLE cartd_probes
				ADD CONSTRAINT read_committed CHECK (current_setting('transaction_isolation') = 'read committed'),
				ADD CONSTRAINT asynchronous CHECK (current_setting('synchronous_commit') = 'off')`)
			if err != nil {
				t.Fatal(err)
			}
			if err := s.WriteProbe(t.Context(), 1); err != nil {
				t.Fatal(err)
			}
			if found, _, err := s.FindProbes(t.Context(), 1, 2); err != nil || !found {
				t.Errorf("found the probe: %t, error: %v", found, err)
			}
		})
	}
}

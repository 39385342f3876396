package pgtest

import (
	"testing"
	"time"
)

// AwaitSleepers waits until want sessions of the server are in pg_sleep. After 20 s, it fails the test with the message failure.
func (s *Server) AwaitSleepers(t *testing.T, want int, failure string) {
	t.Helper()
	deadline := time.After(20 * time.Second)
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()

	for {
		n, err := Count(s.URL, "pg_stat_activity WHERE wait_event = 'PgSleep'")
		if err == nil && n == want {
			return
		}

		select {
		case <-ticker.C:
		case <-deadline:
			t.Fatal(failure)
		}
	}
}

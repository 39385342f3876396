package main

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/pflag"

	"cartd/internal/cartload/result"
	"cartd/internal/testutil"
	"cartd/internal/testutil/fakecart"
)

// slowServer serves a limited number of requests at once. It needs a fake clock.
func slowServer(workers int, delay time.Duration) http.Handler {
	busy := make(chan struct{}, workers)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		busy <- struct{}{}
		time.Sleep(delay)
		<-busy
		serveNoop(w, r)
	})
}

func TestFindMaxNamesItsConnections(t *testing.T) {
	const delay = 100 * time.Millisecond
	for name, tt := range map[string]struct {
		workers  int
		slo      string
		from     float64
		wantHint bool
	}{
		"server with room":             {100, "p99<200ms", 60, true},
		"server with room, from above": {100, "p99<200ms", 120, true},
		"full server":                  {2, "p99<200ms", 15, false},
		"full server, most in use":     {5, "p99<200ms", 45, false},
		"limit in the conditions":      {100, "rate<60", 50, false},
		"server too slow at any rate":  {100, "p99<50ms", 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			inDefaultTier := name == "server with room" || name == "full server"
			if !inDefaultTier {
				testutil.SkipUnlessLong(t)
			}

			synctest.Test(t, func(t *testing.T) {
				f := findMaxFlags{slo: tt.slo, duration: 900 * time.Millisecond, precision: 50}
				f.flags(pflag.NewFlagSet("", pflag.ContinueOnError))
				f.options.Connections = 8
				f.options.Carts = 8
				slo, err := result.ParseConditions(tt.slo)
				if err != nil {
					t.Fatal(err)
				}

				var stdout, stderr strings.Builder
				e, err := f.check(&stderr)
				if err != nil {
					t.Fatal(err)
				}
				e.Servers = fakecart.InMemoryTargets(t, slowServer(tt.workers, delay))
				e.Servers.Regions[0].Targets[0] += ":80" // the in-memory dialer knows no service names
				e.Sleep = time.Sleep

				err = f.find(t.Context(), e, slo, tt.from, &stdout)
				if stdout.Len() == 0 {
					t.Fatalf("no rate was tried: %v", err)
				}
				if got := strings.Contains(stderr.String(), "--connections 8 may be the limit"); got != tt.wantHint {
					t.Errorf("hint: %t, want %t: %s%s", got, tt.wantHint, &stdout, &stderr)
				}
			})
		})
	}
}

package verify

import (
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/internal/testutil/fakecart"
)

// A request that no target accepts is a violation, but it is not an invalid response.
func TestUnacceptedRequestsAreNamed(t *testing.T) {
	for name, fault := range map[string]behavior{"no response": hanging, "refusals": problem(http.StatusServiceUnavailable, "overloaded")} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := &fakecart.Server{}
				var isFaulty atomic.Bool
				target := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					behave := healthy
					if isFaulty.Load() {
						behave = fault
					}
					behave(w, r, server, 0)
				})

				options := Options{Duration: time.Minute, Clients: 2, Carts: 8, Rest: time.Second, Converge: 10 * time.Second, Seed: 1}
				w, err := Start(t.Context(), fakecart.InMemoryTargets(t, target), options)
				if err != nil {
					t.Fatal(err)
				}
				defer w.Stop()

				isFaulty.Store(true)
				w.Await(t.Context())
				isFaulty.Store(false)

				v, err := w.Audit(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if v.Wrong == 0 || v.Unaccepted != v.Wrong {
					t.Errorf("got %d wrong and %d unaccepted, want the same positive number", v.Wrong, v.Unaccepted)
				}

				var table strings.Builder
				if err := v.Print(&table); err != nil {
					t.Fatal(err)
				}
				for text, pattern := range map[string]string{
					w.Text():       `, 0 invalid or stale responses, [1-9]\d* requests not accepted$`,
					v.Broken():     `^requests not accepted: [1-9]\d*$`,
					table.String(): `invalid responses +0\nrequests not accepted +[1-9]`,
				} {
					if !regexp.MustCompile(pattern).MatchString(text) {
						t.Errorf("got %q, want a match for %q", text, pattern)
					}
				}
			})
		})
	}
}

package verify

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/cartload/result"
	"cartd/internal/testutil/fakecart"
)

// A behavior is how a target responds during the audit. It can pass the request to a correct server.
type behavior func(w http.ResponseWriter, r *http.Request, correct http.Handler, elapsed time.Duration)

func healthy(w http.ResponseWriter, r *http.Request, correct http.Handler, _ time.Duration) {
	correct.ServeHTTP(w, r)
}

func dead(http.ResponseWriter, *http.Request, http.Handler, time.Duration) {
	panic(http.ErrAbortHandler)
}

func hanging(_ http.ResponseWriter, r *http.Request, _ http.Handler, _ time.Duration) {
	_, _ = io.Copy(io.Discard, r.Body) // until then, the server does not notice that the client has left
	<-r.Context().Done()
}

// outdated returns every cart with an ETag that no healthy target has.
func outdated(w http.ResponseWriter, r *http.Request, correct http.Handler, _ time.Duration) {
	recorded := httptest.NewRecorder()
	correct.ServeHTTP(recorded, r)
	w.Header().Set("Cart-Context", "old")
	w.Header().Set("ETag", `"old"`)
	_, _ = recorded.Body.WriteTo(w)
}

func problem(status int, name string) behavior {
	return func(w http.ResponseWriter, _ *http.Request, _ http.Handler, _ time.Duration) {
		fakecart.WriteProblem(w, status, name)
	}
}

func errorPage(status int, contentType string) behavior {
	return func(w http.ResponseWriter, _ *http.Request, _ http.Handler, _ time.Duration) {
		w.Header().Set("Content-Type", contentType)
		w.WriteHeader(status)
	}
}

func slow(delay time.Duration, b behavior) behavior {
	return func(w http.ResponseWriter, r *http.Request, correct http.Handler, elapsed time.Duration) {
		retry.Sleep(r.Context(), delay)
		b(w, r, correct, elapsed)
	}
}

// changing behaves like before for the first d of the audit, and like after from then on.
func changing(before behavior, d time.Duration, after behavior) behavior {
	return func(w http.ResponseWriter, r *http.Request, correct http.Handler, elapsed time.Duration) {
		if elapsed < d {
			before(w, r, correct, elapsed)
		} else {
			after(w, r, correct, elapsed)
		}
	}
}

// forOneCart behaves like b for the first cart, and is healthy otherwise.
func forOneCart(b behavior) behavior {
	return func(w http.ResponseWriter, r *http.Request, correct http.Handler, elapsed time.Duration) {
		if strings.HasSuffix(r.URL.Path, "/cart-0") {
			b(w, r, correct, elapsed)
		} else {
			correct.ServeHTTP(w, r)
		}
	}
}

// auditTargets writes to eight carts on healthy targets, and audits them for up to 10 s while they behave as given.
func auditTargets(t *testing.T, damage fakecart.Damage, targets []behavior) *result.Verification {
	t.Helper()
	server := &fakecart.Server{Damage: damage}
	var auditBegan atomic.Pointer[time.Time]
	var handlers []http.Handler
	for _, behave := range targets {
		handlers = append(handlers, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			began := auditBegan.Load()
			if began == nil {
				server.ServeHTTP(w, r)
				return
			}
			retry.Sleep(r.Context(), 200*time.Millisecond) // limits the number of rounds
			behave(w, r, server, time.Since(*began))
		}))
	}

	options := Options{Duration: time.Hour, Writes: 40, Clients: 2, Carts: 8, Rest: 10 * time.Millisecond, Converge: 10 * time.Second, Seed: 1}
	w, err := Start(t.Context(), fakecart.InMemoryTargets(t, handlers...), options)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Stop()
	w.Await(t.Context())
	w.Stop()

	auditBegan.Store(new(time.Now()))
	v, err := w.Audit(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestTargetsThatFailDuringTheAudit(t *testing.T) {
	const (
		noneLost     = `lost +0\n`
		lossUnknown  = `lost +- +not checked.*\nremovals undone +- +not checked.*\ncounted twice +- +not checked`
		noneDiffer   = `carts that differ +0 `
		notCompared  = `carts that differ +- +not checked`
		lastIsDown   = `^http://node-2 is unreachable$`
		allDiffer    = `^carts that did not converge: 8$`
		passes       = `^$`
		halfOfTheWay = 5 * time.Second
	)
	empty := problem(http.StatusNotFound, "cart-not-found")
	for _, tt := range []struct {
		name    string
		targets []behavior
		damage  fakecart.Damage
		unequal int      // programs test this JSON field to see whether all targets were checked
		broken  string   // pattern for the summary of the violations
		printed []string // patterns for the tables
	}{
		{
			name: "healthy", targets: []behavior{healthy, healthy, healthy},
			broken: passes, printed: []string{noneLost, noneDiffer},
		},
		{
			name: "only one target", targets: []behavior{healthy},
			broken: passes, printed: []string{noneLost, notCompared},
		},
		{
			name: "slow", targets: []behavior{healthy, healthy, slow(4*time.Second, healthy)},
			broken: passes, printed: []string{noneLost, noneDiffer},
		},
		{
			name: "returns in time", targets: []behavior{healthy, healthy, changing(dead, 8*time.Second, healthy)},
			broken: passes, printed: []string{noneLost, noneDiffer},
		},
		{
			name: "dead", targets: []behavior{healthy, healthy, dead}, unequal: 8,
			broken: lastIsDown, printed: []string{noneLost, noneDiffer, `findings:\n  http://node-2 is unreachable \(no answer\): 8 of 8 .*\n$`},
		},
		{
			name: "hangs", targets: []behavior{hanging, healthy, healthy}, unequal: 8,
			broken: `^http://node-0 is unreachable$`, printed: []string{noneLost, noneDiffer, `\(timeout\)`},
		},
		{
			name: "too slow for all carts", targets: []behavior{healthy, healthy, slow(6*time.Second, healthy)}, unequal: 4,
			broken: lastIsDown, printed: []string{noneLost, noneDiffer, `\(timeout\): 4 of 8`},
		},
		{
			name: "503", targets: []behavior{healthy, healthy, problem(http.StatusServiceUnavailable, "node-down")}, unequal: 8,
			broken: lastIsDown, printed: []string{noneLost, noneDiffer, `\(status 503, node-down\)`},
		},
		{
			name: "a proxy's 502 page", targets: []behavior{healthy, healthy, errorPage(http.StatusBadGateway, "text/html")}, unequal: 8,
			broken: lastIsDown, printed: []string{noneLost, noneDiffer, `\(status 502\)`},
		},
		{
			name: "a proxy's plain 502", targets: []behavior{healthy, healthy, errorPage(http.StatusBadGateway, "text/plain")}, unequal: 8,
			broken: lastIsDown, printed: []string{noneLost, noneDiffer, `\(status 502\)`},
		},
		{
			name: "dies before it converges", targets: []behavior{healthy, healthy, changing(outdated, halfOfTheWay, dead)}, unequal: 8,
			broken: lastIsDown, printed: []string{noneLost, noneDiffer},
		},
		{
			name: "hangs before it converges", targets: []behavior{healthy, healthy, changing(outdated, halfOfTheWay, hanging)}, unequal: 8,
			broken: lastIsDown, printed: []string{noneLost, noneDiffer},
		},
		{
			name: "the others converge late", targets: []behavior{healthy, changing(outdated, 8*time.Second, healthy), hanging}, unequal: 8,
			broken: lastIsDown, printed: []string{noneLost, noneDiffer},
		},
		{
			name: "hangs before another returns", unequal: 8,
			targets: []behavior{healthy, changing(dead, halfOfTheWay, healthy), changing(healthy, time.Second, hanging)},
			broken:  lastIsDown, printed: []string{noneLost, noneDiffer},
		},
		{
			name: "one survivor", targets: []behavior{healthy, dead}, unequal: 8,
			broken: `^http://node-1 is unreachable$`, printed: []string{noneLost, notCompared},
		},
		{
			name: "all dead", targets: []behavior{dead, hanging}, unequal: 8,
			broken: `^http://node-0 is unreachable, http://node-1 is unreachable$`, printed: []string{lossUnknown, notCompared},
		},
		{
			name: "500", targets: []behavior{healthy, healthy, problem(http.StatusInternalServerError, "internal")}, unequal: 8,
			broken: allDiffer, printed: []string{lossUnknown},
		},
		{
			name: "returns without its carts", targets: []behavior{healthy, healthy, changing(dead, halfOfTheWay, empty)}, unequal: 8,
			broken: allDiffer, printed: []string{lossUnknown, `carts that differ +8 `},
		},
		{
			name: "slow and diverged", targets: []behavior{healthy, healthy, slow(3500*time.Millisecond, outdated)}, unequal: 8,
			broken: allDiffer, printed: []string{lossUnknown},
		},
		{
			name: "divergence beside a dead target", targets: []behavior{healthy, forOneCart(outdated), dead}, unequal: 8,
			broken:  `^carts that did not converge: 1, http://node-2 is unreachable$`,
			printed: []string{`lost +- +none in 7 of 8 carts`, `carts that differ +1 `, `cart cart-0 differs`},
		},
		{
			name: "loss beside a dead target", targets: []behavior{healthy, healthy, dead}, damage: fakecart.Lost, unequal: 8,
			broken: `^writes lost: 1, .*http://node-2 is unreachable$`, printed: []string{`lost +1 `, noneDiffer},
		},
		{
			name: "loss beside a hanging target", targets: []behavior{hanging, healthy, healthy}, damage: fakecart.Lost, unequal: 8,
			broken: `^writes lost: 1, .*http://node-0 is unreachable$`, printed: []string{`lost +1 `, noneDiffer},
		},
		{
			name: "all carts gone", targets: []behavior{empty, empty},
			broken: `^writes lost: \d+$`, printed: []string{`lost +[1-9]`, noneDiffer},
		},
		{
			name: "all carts gone beside a dead target", targets: []behavior{empty, empty, dead}, unequal: 8,
			broken: `^writes lost: \d+, http://node-2 is unreachable$`, printed: []string{`lost +[1-9]`, noneDiffer},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := auditTargets(t, tt.damage, tt.targets)
				if !regexp.MustCompile(tt.broken).MatchString(v.Broken()) {
					t.Errorf("got the summary %q, want %q", v.Broken(), tt.broken)
				}
				if v.Unequal != tt.unequal {
					t.Errorf("got %d unequal carts, want %d", v.Unequal, tt.unequal)
				}

				var printed strings.Builder
				if err := v.Print(&printed); err != nil {
					t.Fatal(err)
				}
				for _, pattern := range tt.printed {
					if !regexp.MustCompile(pattern).MatchString(printed.String()) {
						t.Errorf("no %q in\n%s", pattern, &printed)
					}
				}
			})
		})
	}
}

package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"cartd/api"
	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/sqlite"
	"cartd/internal/cartload/result"
	"cartd/internal/testutil"
	"cartd/internal/testutil/fakecart"
)

// startCartd serves the real cart API, wrapped by the middleware spoil, and returns the base URL.
func startCartd(t *testing.T, spoil func(next http.Handler) http.Handler) string {
	return serve(t, spoil(api.New(api.Options{Service: startService(t), Dev: true})))
}

func startService(t *testing.T) *cart.Service {
	store, err := sqlite.Open(t.Context(), t.TempDir(), sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	service := cart.New(cart.Options{Store: store})
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := service.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return service
}

func runVerify(t *testing.T, args ...string) (code int, v result.Verification, printed string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "verification.json")
	var out bytes.Buffer
	code = run(t.Context(), append([]string{"verify", "--json", path}, args...), &out, &out)
	if content, err := os.ReadFile(path); err == nil {
		if err := json.Unmarshal(content, &v); err != nil {
			t.Fatal(err)
		}
	}
	return code, v, out.String()
}

// corruptingHandler loses one add, doubles another and undoes one removal. It picks them from the writes that follow
// the first after writes. It corrupts the carts once the clients have stopped, which it detects by the audit's first
// read: only the audit reads without a Cart-Context.
type corruptingHandler struct {
	http.Handler
	after int

	mu                    sync.Mutex
	writes                int
	units                 map[string]int // quantity of each ONCE- line, by SKU
	lost, doubled, undone *operation
	spoiled               bool
}

type operation struct{ path, body string }

func (f *corruptingHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	if r.Method != http.MethodGet {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		f.note(r.URL.Path, body)
	} else if r.Header.Get("Cart-Context") == "" && !f.spoiled {
		f.spoiled = true
		for _, o := range []*operation{f.lost, f.doubled, f.undone} {
			q := httptest.NewRequest(http.MethodPost, o.path, strings.NewReader(`{"operations":[`+o.body+`]}`))
			q.Header.Set("Content-Type", "application/json")
			f.Handler.ServeHTTP(httptest.NewRecorder(), q)
		}
	}
	f.mu.Unlock()
	f.Handler.ServeHTTP(w, r)
}

// note inspects a write and may pick it for corruption.
func (f *corruptingHandler) note(path string, body []byte) {
	f.writes++
	var batch client.OperationBatch
	if cart, isAdd := strings.CutSuffix(path, "/line-items"); isAdd {
		path = cart + "/operations"
		o := client.Operation{Type: client.OperationTypeAdd}
		_ = json.Unmarshal(body, &o) // the body has no type, so Type stays add
		batch.Operations = append(batch.Operations, o)
	} else {
		_ = json.Unmarshal(body, &batch)
	}
	for _, o := range batch.Operations {
		if o.SKU == nil {
			continue
		}
		spoil := func(how string, units int) *operation {
			return &operation{path, fmt.Sprintf(`{"type":%q,"sku":%q,"quantity":%d}`, how, *o.SKU, units)}
		}
		once, shared := strings.HasPrefix(*o.SKU, "ONCE-"), strings.HasPrefix(*o.SKU, "SHARED-")
		switch {
		case once && o.Type == client.OperationTypeAdd:
			f.units[*o.SKU] = *o.Quantity
		case f.writes < f.after:
		case once && o.Type == client.OperationTypeRemove && f.undone == nil:
			f.undone = spoil("add", f.units[*o.SKU])
		case shared && f.lost == nil:
			f.lost = spoil("decrement", *o.Quantity)
		case shared && f.doubled == nil && path != f.lost.path:
			f.doubled = spoil("add", *o.Quantity)
		}
	}
}

func TestVerifyCatchesRareCorruption(t *testing.T) {
	testutil.SkipUnlessLong(t)
	writes, carts := testutil.Size(1500, 10_000), testutil.Size("45", "300")
	var f *corruptingHandler
	url := startCartd(t, func(next http.Handler) http.Handler {
		f = &corruptingHandler{Handler: next, after: writes / 2, units: make(map[string]int)}
		return f
	})
	code, v, printed := runVerify(t, "--target", url, "--writes", fmt.Sprint(writes), "--duration", "10m", "--clients", "64", "--carts", carts)
	if code != exitWrong || v.Acknowledged < int64(writes) || v.Lost != 1 || v.Doubled != 1 || v.Resurfaced != 1 || v.Sessions+v.Wrong+v.Unequal != 0 {
		t.Errorf("exit code %d: %s", code, printed)
	}
	if !strings.Contains(printed, "cartload: writes lost: 1, removals undone: 1, writes counted twice: 1\n") || len(v.Findings) != 3 {
		t.Errorf("%s", printed)
	}
}

func TestVerifyWritesHistory(t *testing.T) {
	url := startCartd(t, func(next http.Handler) http.Handler { return next })
	path := filepath.Join(t.TempDir(), "ledger.ndjson")
	code, v, printed := runVerify(t, "--target", url, "--writes", "100", "--ledger", path)
	if code != exitOK || v.Acknowledged < 100 {
		t.Fatalf("exit code %d: %s", code, printed)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	types := make(map[string]int64)
	for lines := bufio.NewScanner(file); lines.Scan(); {
		var entry struct{ Type string }
		if err := json.Unmarshal(lines.Bytes(), &entry); err != nil {
			t.Fatal(err)
		}
		types[entry.Type]++
	}
	if types["ok"] != v.Acknowledged+v.Carts || types["invoke"] < types["ok"] {
		t.Errorf("%v for %d writes to %d carts", types, v.Acknowledged, v.Carts)
	}
}

func TestVerifyNamesAnUnreachableTarget(t *testing.T) {
	url := serve(t, new(fakecart.Server))
	dead := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))

	code, v, printed := runVerify(t, url, dead, "--follow-ready", "--writes", "10", "--carts", "2", "--converge", "200ms")
	if code != exitWrong || !strings.Contains(printed, dead+" is unreachable") || strings.Contains(printed, "did not converge") {
		t.Errorf("exit code %d: %s", code, printed)
	}
	isDead := func(u result.Unreachable) bool { return u.Target == dead && u.Carts == 2 }
	if !slices.ContainsFunc(v.Unreachable, isDead) || v.Unequal != 2 || v.Diverged != 0 {
		t.Errorf("got %+v", v)
	}
}

// asTwoTargets returns arguments that name one server as two targets in different regions.
func asTwoTargets(url string) []string {
	return []string{"--target", "eu=" + url, "--target", "us=" + strings.Replace(url, "127.0.0.1", "localhost", 1)}
}

func TestConvergenceLag(t *testing.T) {
	testutil.SkipUnlessLong(t)
	url := startCartd(t, func(next http.Handler) http.Handler { return next })
	code, v, printed := runVerify(t, append(asTwoTargets(url), "--writes", testutil.Size("250", "500"), "--assert", "lag.p99<1h")...)
	if code != exitOK || v.Lag == nil || v.Lag.FromAnswer.Count == 0 || v.Lag.Unseen != 0 || v.Lag.FromSend.Max == 0 || !strings.Contains(printed, "in another region") {
		t.Errorf("exit code %d, %+v: %s", code, v.Lag, printed)
	}
	code, _, printed = runVerify(t, append(asTwoTargets(url), "--writes", testutil.Size("250", "500"), "--assert", "lag.max<1ns")...)
	if code != exitWrong || !strings.Contains(printed, "cartload: lag.max<1ns: measured ") {
		t.Errorf("exit code %d: %s", code, printed)
	}
	code, v, printed = runVerify(t, "--target", url, "--writes", "50")
	if code != exitOK || v.Lag != nil || !strings.Contains(printed, "not measured") {
		t.Errorf("exit code %d: %s", code, printed)
	}

	// The lag is also measured by run --verify, and appears in the HTML report.
	path := filepath.Join(t.TempDir(), "result.json")
	var out bytes.Buffer
	args := append([]string{"run", "--verify", "--json", path, "--duration", "2s", "--carts", "10"}, asTwoTargets(url)...)
	if code := run(t.Context(), args, &out, &out); code != exitOK || !strings.Contains(out.String(), "since acknowledgement") {
		t.Fatalf("exit code %d: %s", code, &out)
	}
	if code := run(t.Context(), []string{"report", path}, &out, &out); code != exitOK {
		t.Fatalf("exit code %d: %s", code, &out)
	}
	page, err := os.ReadFile(strings.TrimSuffix(path, ".json") + ".html")
	if err != nil || strings.Count(string(page), "<h2>Convergence lag") != 2 {
		t.Errorf("%v: %s", err, page)
	}
}

// run --verify checks the carts during the load, and a violation makes the run fail.
func TestRunVerifies(t *testing.T) {
	for _, loses := range []bool{false, true} {
		url := startCartd(t, func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				next.ServeHTTP(w, r)
				if parts := strings.Split(r.URL.Path, "/"); loses && r.Method == http.MethodPost && len(parts) > 4 {
					q := httptest.NewRequest(http.MethodDelete, "/v1/carts/"+parts[3]+"/line-items", nil)
					next.ServeHTTP(httptest.NewRecorder(), q)
				}
			})
		})
		code, r, printed := runLoad(t.Context(), t, "--target", url, "--verify", "--duration", "500ms", "--carts", "10")
		if r.Verification == nil || r.Verification.Acknowledged == 0 || (code == exitWrong) != loses || (r.Verification.Broken() != "") != loses {
			t.Errorf("loses %t, exit code %d: %s", loses, code, printed)
		}
	}
}

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"cartd/api/client"
	"cartd/internal/cartload/display"
	"cartd/internal/cartload/result"
	"cartd/internal/testutil"
	"cartd/internal/testutil/fakecart"
)

// recordingServer is a stub that records every request. It keeps no carts.
type recordingServer struct {
	respond func(w http.ResponseWriter, r *http.Request) bool // reports whether it has responded; may be nil

	mu       sync.Mutex
	requests []string // each as "METHOD PATH BODY"
	headers  []http.Header
}

func startRecordingServer(t *testing.T) (*recordingServer, string) {
	c := new(recordingServer)
	s := httptest.NewServer(c)
	t.Cleanup(s.Close)
	return c, s.URL
}

func (c *recordingServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests = append(c.requests, fmt.Sprintf("%s %s %s", r.Method, r.URL.Path, body))
	c.headers = append(c.headers, r.Header)
	n := len(c.requests)
	if c.respond != nil && c.respond(w, r) {
		return
	}
	w.Header().Set("Cart-Context", fmt.Sprint("context-", n))
	if r.URL.Path == "/v1/carts" {
		w.WriteHeader(http.StatusCreated)
		_ = json.NewEncoder(w).Encode(client.CreatedCart{ID: fmt.Sprint("cart-", n), Token: fmt.Sprint("token-", n)})
	}
}

// kinds counts the recorded requests by kind.
func (c *recordingServer) kinds() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	kinds := make(map[string]int)
	for _, r := range c.requests {
		switch method, rest, _ := strings.Cut(r, " "); {
		case method == http.MethodGet:
			kinds["browse"]++
		case method == http.MethodDelete:
			kinds["clear"]++
		case strings.HasPrefix(rest, "/v1/carts "):
			kinds["create"]++
		case strings.Contains(rest, "/line-items "):
			kinds["add"]++
		case strings.Contains(rest, `"type":"set"`):
			kinds["set"]++
		case strings.Contains(rest, `"type":"remove"`):
			kinds["remove"]++
		default:
			kinds[r]++
		}
	}
	return kinds
}

// runLoad runs "cartload run" and returns the exit code, the result and the output.
func runLoad(ctx context.Context, t *testing.T, args ...string) (code int, r result.Result, printed string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "result.json")
	var out bytes.Buffer
	code = run(ctx, append([]string{"run", "--json", path}, args...), &out, &out)
	if b, err := os.ReadFile(path); err == nil {
		if err := json.Unmarshal(b, &r); err != nil {
			t.Fatal(err)
		}
	}
	return code, r, out.String()
}

func TestRun(t *testing.T) {
	shop, url := startRecordingServer(t)
	code, r, printed := runLoad(t.Context(), t, "--target", url, "--rate", "1k", "--duration", "1s", "--carts", "50", "--cart-writes", "20",
		"--mix", "browse=4,add=3,set=1,remove=1,clear=1", "--seed", "5", "--header", "Authorization: Bearer key", "--warm-up", "100ms")
	if code != exitOK || r.Requests != 1000 || r.Answered != 1000 || r.Dropped+display.Sum(r.Problems) != 0 || r.Seed != 5 {
		t.Fatalf("exit code %d: %s", code, printed)
	}
	kinds := shop.kinds()
	if all := len(shop.requests); all != 1150 { // includes the cart creations and the warm-up
		t.Errorf("%d requests", all)
	}
	for kind, want := range map[string]float64{"browse": 0.4, "add": 0.3, "set": 0.1, "remove": 0.1, "clear": 0.1} {
		// Some writes become cart creations, so the shares are approximate.
		if share := float64(r.Latency[kind].Count) / 1000; math.Abs(share-want) > 0.06 || kinds[kind] < int(r.Latency[kind].Count) {
			t.Errorf("%s: %v of %v", kind, share, kinds)
		}
	}
	if n := r.Latency["create"].Count; n < 10 || int64(kinds["create"]) < 50+n {
		t.Errorf("%d carts were created in %v", n, kinds)
	}
	contexts := make(map[string]bool)
	for i, h := range shop.headers {
		if h.Get("Authorization") != "Bearer key" {
			t.Fatalf("%s: %v", shop.requests[i], h)
		}
		if h.Get("Cart-Token") == "" != strings.HasPrefix(shop.requests[i], "POST /v1/carts ") {
			t.Fatalf("%s: %v", shop.requests[i], h)
		}
		contexts[h.Get("Cart-Context")] = true
	}
	if len(contexts) < 500 {
		t.Errorf("%d contexts were echoed", len(contexts))
	}
	if r.Latency["browse"].P50 <= 0 || r.All.Count != 1000 || len(r.Timeline) == 0 || r.Stages[0] != "1000:1000:1s" {
		t.Errorf("%+v", r)
	}
	for _, want := range []string{"1,000", "seed 5", "from when requests were due", "from the sending", "sent late by"} {
		if !strings.Contains(printed, want) {
			t.Errorf("no %q in %s", want, printed)
		}
	}
}

// With one connection, the same seed gives exactly the same sequence of requests.
func TestSameSeedSameRequests(t *testing.T) {
	var all [3][]string
	for i, seed := range []string{"7", "7", "8"} {
		shop, url := startRecordingServer(t)
		code, _, printed := runLoad(t.Context(), t, "--target", url, "--rate", "2k", "--duration", "200ms", "--carts", "20", "-c", "1",
			"--seed", seed, "--arrivals", "poisson", "--cart-lines", "1-9", "--cart-writes", "10")
		if code != exitOK {
			t.Fatalf("exit code %d: %s", code, printed)
		}
		all[i] = shop.requests
	}
	if len(all[0]) < 300 || !slices.Equal(all[0], all[1]) {
		t.Errorf("the same seed gave different requests: %d and %d", len(all[0]), len(all[1]))
	}
	if slices.Equal(all[0], all[2]) {
		t.Error("a different seed gave the same requests")
	}
}

func TestShoppersFollowWeightsAndRoaming(t *testing.T) {
	testutil.SkipUnlessLong(t)
	for _, roaming := range []bool{false, true} {
		var shops []*recordingServer
		var args []string
		for _, region := range []string{"eu", "eu", "us"} {
			s, url := startRecordingServer(t)
			shops = append(shops, s)
			args = append(args, "--target", region+"="+url)
		}
		args = append(args, "--weights", "eu=3,us=1", "--rate", "2k", "--duration", "500ms", "--carts", "1000", "--cart-skew", "0", "--seed", "1")
		if roaming {
			args = append(args, "--shoppers", "roaming")
		}
		if code, _, printed := runLoad(t.Context(), t, args...); code != exitOK {
			t.Fatalf("exit code %d: %s", code, printed)
		}
		strangers := 0 // requests for carts that were created at another target
		for i, s := range shops {
			own := make(map[string]bool)
			for n, r := range s.requests {
				_, path, _ := strings.Cut(r, " ")
				if strings.HasPrefix(path, "/v1/carts ") {
					own[fmt.Sprint("token-", n+1)] = true
				} else if !own[s.headers[n].Get("Cart-Token")] {
					strangers++
				}
			}
			if share, want := float64(len(s.requests))/2000, []float64{0.375, 0.375, 0.25}[i]; math.Abs(share-want) > 0.05 {
				t.Errorf("target %d has a share of %v, want %v", i, share, want)
			}
		}
		if strangers > 0 != roaming {
			t.Errorf("roaming %t: %d requests for carts of other targets", roaming, strangers)
		}
	}
}

func TestFailuresAreClassified(t *testing.T) {
	shop, url := startRecordingServer(t)
	shop.respond = func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case r.URL.Path == "/v1/carts":
			return false
		case r.Method == http.MethodGet:
			fakecart.WriteProblem(w, http.StatusTooManyRequests, "rate-limited")
		case strings.HasSuffix(r.URL.Path, "/operations"): // in this mix, these are all removals
			fakecart.WriteProblem(w, http.StatusNotFound, "line-item-not-found")
		case r.Method == http.MethodDelete:
			panic(http.ErrAbortHandler)
		default:
			fakecart.WriteProblem(w, http.StatusServiceUnavailable, "not-durable")
		}
		return true
	}
	code, r, printed := runLoad(t.Context(), t, "--target", url, "--rate", "1k", "--duration", "400ms", "--carts", "10", "--cart-writes", "2000", "--mix", "browse=1,add=1,remove=1,clear=1")
	if code != exitOK || len(r.Problems) != 3 || r.Problems["429 rate-limited"] == 0 || r.Problems["503 not-durable"] == 0 || r.Problems["connection"] == 0 {
		t.Errorf("exit code %d: %v", code, r.Problems)
	}
	if r.Answered != r.Latency["remove"].Count || r.Answered == 0 {
		t.Errorf("%d answered", r.Answered)
	}
	if !strings.Contains(printed, "--rate-limit 0") {
		t.Errorf("no hint: %s", printed)
	}
}

func TestRunThatCannotBegin(t *testing.T) {
	shop, url := startRecordingServer(t)
	shop.respond = func(w http.ResponseWriter, _ *http.Request) bool {
		fakecart.WriteProblem(w, http.StatusUnprocessableEntity, "invalid-request")
		return true
	}
	code, _, printed := runLoad(t.Context(), t, "--target", url, "--server-pid", "999999999")
	if code != exitFailed || !strings.Contains(printed, "process 999999999: ") || len(shop.requests) > 0 {
		t.Errorf("exit code %d: %s", code, printed)
	}
	code, _, printed = runLoad(t.Context(), t, "--target", url)
	if code != exitFailed || !strings.Contains(printed, url+" cannot create a cart: 422 invalid-request: the fake says so") {
		t.Errorf("exit code %d: %s", code, printed)
	}
	shop.respond = func(w http.ResponseWriter, _ *http.Request) bool {
		fakecart.WriteProblem(w, http.StatusTooManyRequests, "rate-limited")
		return true
	}
	code, _, printed = runLoad(t.Context(), t, "--target", url)
	if code != exitFailed || !strings.Contains(printed, "--rate-limit 0") {
		t.Errorf("exit code %d: %s", code, printed)
	}
	shop.respond = func(http.ResponseWriter, *http.Request) bool { return true }
	code, _, printed = runLoad(t.Context(), t, "--target", url)
	if code != exitFailed || !strings.Contains(printed, "is it cartd?") {
		t.Errorf("exit code %d: %s", code, printed)
	}
}

func TestRunInterrupted(t *testing.T) {
	shop, url := startRecordingServer(t)
	ctx, cancel := context.WithCancelCause(t.Context())
	shop.respond = func(http.ResponseWriter, *http.Request) bool {
		if len(shop.requests) == 20 {
			cancel(errors.New("interrupt signal received"))
		}
		return false
	}
	code, r, printed := runLoad(ctx, t, "--target", url, "--carts", "10", "--duration", "1h")
	if code != exitFailed || r.Stopped != "interrupt signal received" || r.Answered == 0 || !strings.Contains(printed, "stopped early") {
		t.Errorf("exit code %d: %s", code, printed)
	}
}

func TestInterruptedBeforeTheRun(t *testing.T) {
	shop, url := startRecordingServer(t)
	ctx, cancel := context.WithCancelCause(t.Context())
	shop.respond = func(http.ResponseWriter, *http.Request) bool {
		if len(shop.requests) == 20 {
			cancel(errors.New("interrupt signal received"))
		}
		return false
	}
	code, _, printed := runLoad(ctx, t, "--target", url, "--carts", "100000")
	if code != exitFailed || !strings.Contains(printed, "interrupt signal received") || len(shop.requests) > 1000 {
		t.Errorf("exit code %d after %d requests: %s", code, len(shop.requests), printed)
	}
}

func TestClosedRun(t *testing.T) {
	_, url := startRecordingServer(t)
	code, r, printed := runLoad(t.Context(), t, "--target", url, "--carts", "10", "--duration", "200ms", "--closed", "-c", "2")
	if code != exitOK || !r.Closed || r.Answered == 0 || !strings.Contains(printed, "leave out") || strings.Contains(printed, "sent late by") {
		t.Errorf("exit code %d: %s", code, printed)
	}
}

func TestAssert(t *testing.T) {
	_, url := startRecordingServer(t)
	args := []string{"--target", url, "--carts", "5", "--duration", "100ms", "--assert", "err<1%"}
	if code, r, printed := runLoad(t.Context(), t, args...); code != exitOK || len(r.Verdicts) != 1 || !r.Verdicts[0].Held {
		t.Errorf("exit code %d: %s", code, printed)
	}
	code, r, printed := runLoad(t.Context(), t, append(args, "--assert", "max<1us,rate>0")...)
	if code != exitWrong || len(r.Verdicts) != 3 || r.Verdicts[1].Held || !strings.Contains(printed, "cartload: max<1us: measured ") {
		t.Errorf("exit code %d: %s", code, printed)
	}
}

func TestRounds(t *testing.T) {
	good, bad := serve(t, new(fakecart.Server)), serve(t, &fakecart.Server{Fault: fakecart.Every(2, fakecart.Fault{Reject: true})})
	path := filepath.Join(t.TempDir(), "rounds.json")
	wantRun(t, []string{good, "--against", bad, "--rounds", "3", "--closed", "-n", "100", "--carts", "50", "--json", path, "--fail-if", "err>+1%"},
		exitWrong, `(?s)1 of 3, old.*1 of 3, new.*2 of 3, new.*2 of 3, old`, `failed, % +0.00 +50.00 .* differs`)
	wantRun(t, []string{"compare", path, "--fail-if", "err>+60%"}, exitOK, "new: "+bad)
	wantRun(t, []string{"compare", path, "--fail-if", "p99>+10%"}, exitFailed, "too little data: needs 1,000 requests")
	wantRun(t, []string{"report", path}, exitOK)
}

func TestResultsOfTwoGenerators(t *testing.T) {
	good, bad := serve(t, new(fakecart.Server)), serve(t, &fakecart.Server{Fault: fakecart.Every(1, fakecart.Fault{Reject: true})})
	t.Chdir(t.TempDir())
	args := []string{"eu=" + good, "us=" + bad, "--closed", "-n", "40", "--carts", "5"}
	wantRun(t, append(args, "--weights", "eu=1", "--json", "a.json", "--mix", "add=1"), exitOK)
	wantRun(t, append(args, "--weights", "us=1", "--json", "b.json", "--mix", "set=1", "--cart-lines", "2", "-H", "Cart-Durability: database"), exitOK)
	wantRun(t, []string{"compare", "a.json", "b.json"}, exitOK, `mix: add=100 \| set=100`, `cart-lines: 5 \| 2`, `durability-asked: default \| database`)
	wantRun(t, []string{"merge", "a.json", "a.json"}, exitFailed, "twice")
	wantRun(t, []string{"merge", ".", "--csv", "all.csv", "--json", "all.json", "--assert", "err<1%"}, exitWrong, "measured 50%", "differ in mix")
	wantRun(t, []string{"report", "all.json"}, exitOK)
	table, err := os.ReadFile("all.csv")
	for _, row := range []string{"kind,add,40,0,", "target," + bad + ",40,40,", "region,eu,40,0,", "total,all,80,40,", "outcome,errors,40,40,"} {
		if !bytes.Contains(table, []byte("\n"+row)) {
			t.Errorf("no %s in %s, %v", row, table, err)
		}
	}
}

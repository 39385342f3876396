package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/internal/cartload/display"
	"cartd/internal/cartload/result"
	"cartd/internal/testutil/fakecart"
)

// manyInvoices returns a CSV file of n invoices with three rows each.
func manyInvoices(n int) string {
	var b strings.Builder
	b.WriteString(header)
	for i := range n {
		fmt.Fprintf(&b, "%d,A,TEE,6,,2.55,,\n%d,B,MUG,2,,3.5,,\n%d,A,TEE,-1,,2.55,,\n", i+1, i+1, i+1)
	}
	return b.String()
}

// replayResult gives a test direct access to a result and its replay section.
type replayResult struct {
	result.Replay
	result result.Result
}

// replayFile runs cartload replay on a file with the given content. It returns the exit code, the result and the
// output.
func replayFile(ctx context.Context, t *testing.T, content string, args ...string) (code int, rep replayResult, printed string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "report.json")
	args = append([]string{"replay", "--json", path, "--retry-for", "5s"}, args...)
	var stdout, stderr bytes.Buffer
	code = run(ctx, append(args, writeFile(t, content)), &stdout, &stderr)
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatalf("%v: %s", err, &stderr)
	}
	if err := json.Unmarshal(b, &rep.result); err != nil {
		t.Fatal(err)
	}
	rep.Replay = *rep.result.Replay
	return code, rep, stdout.String() + stderr.String()
}

func TestReplay(t *testing.T) {
	_, url := startFake(t)
	code, rep, printed := replayFile(t.Context(), t, oneInvoice+"2,A,TEE,1,,1,,\n"+"C3,A,TEE,-1,,1,,\n", "--target", url)
	if code != exitOK || rep.Mismatches != 0 || rep.result.Stopped != "" {
		t.Fatalf("exit code %d: %s", code, printed)
	}
	if rep.Carts != 3 || rep.CartsInFiles != 3 || rep.Lines != 3 || rep.Operations != 7 || rep.RowsInFiles != 7 || rep.CartsReadBack != 3 {
		t.Errorf("%+v", rep)
	}
	if rep.result.Requests != 10 || rep.result.Answered != 10 || rep.result.Carts != 3 || rep.result.All.Count != 10 || rep.Reading.Count != 3 {
		t.Errorf("%+v", rep.result)
	}
	for kind, want := range map[string]int64{"create": 3, "add": 5, "decrement": 2} {
		l := rep.result.Latency[kind]
		if l.Count != want || l.P50 <= 0 || l.P50 > l.P99 || l.P99 > l.P999 || l.P999 > l.Max {
			t.Errorf("latency of %s: %+v", kind, l)
		}
	}
	for _, want := range []string{"carts", "3 of 3", "operations", "7 of 7", "per second", "p99.9", "mismatches"} {
		if !strings.Contains(printed, want) {
			t.Errorf("no %q in\n%s", want, printed)
		}
	}
}

// Every kind of corruption is detected and gives exit code 3.
func TestVerifierCatches(t *testing.T) {
	third := func(wrong func(command func())) func(*fakecart.Server) {
		return func(f *fakecart.Server) {
			n := 0
			f.Execute = func(command func()) {
				n++
				if n == 3 {
					wrong(command)
				} else {
					command()
				}
			}
		}
	}
	// breakAfterThird breaks the connection after executing the third command.
	breakAfterThird := func(f *fakecart.Server) { f.Fault = fakecart.Between(3, 3, fakecart.Fault{DropResponse: true}) }
	for _, tt := range []struct {
		name  string
		fault func(*fakecart.Server)
		want  string // expected mismatch; empty if there must be none
	}{
		{"nothing wrong", func(*fakecart.Server) {}, ""},
		{"nothing wrong, a response is lost", breakAfterThird, ""},
		{"a write is lost", third(func(func()) {}), "line A: quantity 6, expected 7 (-1)"},
		{"a write is doubled", third(func(command func()) { command(); command() }), "line A: quantity 8, expected 7 (+1)"},
		{
			"a retry is executed again",
			func(f *fakecart.Server) {
				breakAfterThird(f)
				f.IgnoreKeys = true
			},
			"line A: quantity 8, expected 7 (+1)",
		},
		{
			"a removed line is resurrected",
			func(f *fakecart.Server) {
				f.Show = func(_ int, _ *fakecart.Cart, c *client.Cart) {
					if len(c.LineItems) == 2 {
						c.LineItems = append(c.LineItems, client.LineItem{SKU: "C", Quantity: 5})
					}
				}
			},
			"line C: 5 in the cart, expected none",
		},
		{
			"a total is wrong",
			func(f *fakecart.Server) {
				f.Show = func(_ int, _ *fakecart.Cart, c *client.Cart) { c.Subtotal.Amount++ }
			},
			"subtotal GBP 24.51, expected GBP 24.50",
		},
		{
			"a cart is gone",
			func(f *fakecart.Server) {
				f.Intercept = func(_ int, w http.ResponseWriter, r *http.Request) bool {
					if r.Method == http.MethodGet {
						fakecart.WriteProblem(w, http.StatusNotFound, "cart-not-found")
					}
					return r.Method == http.MethodGet
				}
			},
			"read rejected: cart-not-found",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			fake, url := startFake(t)
			tt.fault(fake)
			code, rep, printed := replayFile(t.Context(), t, oneInvoice, "--target", url)
			if tt.want == "" {
				if code != exitOK || rep.Mismatches != 0 {
					t.Errorf("exit code %d: %s", code, printed)
				}
				return
			}
			if code != exitWrong || rep.Mismatches == 0 || rep.result.Stopped != "" {
				t.Fatalf("exit code %d: %s", code, printed)
			}
			if got := rep.FirstMismatches[0]; !strings.Contains(got.What, tt.want) || got.Invoice != "1" || got.File != "day.csv" {
				t.Errorf("got %v, want %s", got, tt.want)
			}
			if !strings.Contains(printed, tt.want) {
				t.Errorf("mismatch not printed: %s", printed)
			}
		})
	}
}

func TestLostResponsesAreReplayed(t *testing.T) {
	fake, url := startFake(t)
	n := 0 // counts requests of both kinds
	fake.Fault = func(int64) fakecart.Fault {
		n++
		return fakecart.Fault{DropResponse: n%3 == 0}
	}
	fake.CreateFault = fake.Fault
	code, rep, printed := replayFile(t.Context(), t, manyInvoices(10), "--target", url)
	if code != exitOK || rep.Mismatches != 0 || display.Sum(rep.Retries) == 0 || rep.Replayed == 0 {
		t.Errorf("exit code %d: %s", code, printed)
	}
	if created := int64(fake.Created); rep.Abandoned != created-rep.Carts {
		t.Errorf("%d abandoned carts, there are %d", rep.Abandoned, created-rep.Carts)
	}
}

func TestRejectedRow(t *testing.T) {
	fake, url := startFake(t)
	var n atomic.Int64
	fake.Intercept = func(_ int, w http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/line-items") && n.Add(1) == 2 {
			fakecart.WriteProblem(w, http.StatusUnprocessableEntity, "line-limit")
			return true
		}
		return false
	}
	code, rep, printed := replayFile(t.Context(), t, oneInvoice, "--target", url)
	if code != exitWrong || rep.Refusals["line-limit"] != 1 || rep.Operations != 4 || rep.Failures != 1 {
		t.Errorf("exit code %d: %s", code, printed)
	}
	// The rows after the rejected one were still sent.
	if want := "line B: not in the cart, expected 2"; rep.FirstMismatches[0].What != want {
		t.Errorf("got %v, want %s", rep.FirstMismatches, want)
	}
	if want := "day.csv:3 invoice 1: add rejected: line-limit: the fake says so"; rep.FirstFailures[0] != want {
		t.Errorf("got %q, want %q", rep.FirstFailures, want)
	}
}

func TestUnacknowledgedRowGivesItsCartUp(t *testing.T) {
	fake, url := startFake(t)
	fake.Intercept = func(_ int, w http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/cart-1/") {
			w.Header().Set("Retry-After", "60")
			fakecart.WriteProblem(w, http.StatusServiceUnavailable, "not-durable")
			return true
		}
		return false
	}
	code, rep, printed := replayFile(t.Context(), t, manyInvoices(3), "--target", url)
	if code != exitWrong || rep.Unacknowledged != 1 || rep.CartsGivenUp != 1 || rep.Carts != 2 || rep.Mismatches != 0 {
		t.Errorf("exit code %d: %s", code, printed)
	}
}

func TestUnresponsiveTargetStopsTheRun(t *testing.T) {
	_, url := startFake(t)
	dead := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer dead.Close()
	code, rep, printed := replayFile(t.Context(), t, manyInvoices(3), "--target", dead.URL, "--retry-for", "0s")
	if code != exitFailed || rep.result.Stopped == "" || !strings.Contains(printed, "no target responds") {
		t.Errorf("exit code %d: %s", code, printed)
	}
	if !strings.Contains(printed, "not checked: no cart was read back") {
		t.Errorf("the mismatches appear to have been checked: %s", printed)
	}
	// One dead target out of two does not stop the run.
	code, rep, printed = replayFile(t.Context(), t, oneInvoice, "--target", dead.URL, "--target", url, "--concurrency", "1", "--retry-for", "300ms")
	if rep.Operations != 5 {
		t.Errorf("exit code %d: %s", code, printed)
	}
	if !strings.Contains(printed, "cannot read the carts back from "+dead.URL) {
		t.Errorf("the dead target is not named: %s", printed)
	}
}

func TestEveryTargetIsReadBack(t *testing.T) {
	fake := new(fakecart.Server)
	good := httptest.NewServer(fake)
	defer good.Close()
	var stale sync.Map // ids of the carts that the second target showed without their last line
	behind := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			fake.ServeHTTP(w, r)
			return
		}
		rec := httptest.NewRecorder()
		fake.ServeHTTP(rec, r)
		var c client.Cart
		_ = json.Unmarshal(rec.Body.Bytes(), &c)
		c.LineItems = c.LineItems[:1]
		stale.Store(c.ID, true)
		_ = json.NewEncoder(w).Encode(c)
	}))
	defer behind.Close()
	code, rep, printed := replayFile(t.Context(), t, manyInvoices(2), "--target", good.URL, "--target", behind.URL)
	if code != exitWrong || rep.CartsReadBack != 4 || rep.Mismatches != 2 {
		t.Errorf("exit code %d: %s", code, printed)
	}
	for _, m := range rep.FirstMismatches {
		if m.Target != behind.URL {
			t.Errorf("%v, want it of %s", m, behind.URL)
		}
	}
}

func TestOnlyTheFirstMismatchesAreReported(t *testing.T) {
	fake, url := startFake(t)
	fake.Show = func(_ int, _ *fakecart.Cart, c *client.Cart) { c.TotalQuantity++ }
	code, rep, printed := replayFile(t.Context(), t, manyInvoices(30), "--target", url)
	if code != exitWrong || rep.Mismatches != 30 || len(rep.FirstMismatches) != 20 {
		t.Errorf("exit code %d: %s", code, printed)
	}
	if !strings.Contains(printed, "the first 20 of 30") {
		t.Errorf("%s", printed)
	}
}

func TestInterrupted(t *testing.T) {
	for _, tt := range []struct {
		name string
		at   func(*http.Request, int64) bool
	}{
		{"while sending", func(_ *http.Request, n int64) bool { return n == 10 }},
		{"while reading back", func(r *http.Request, _ int64) bool { return r.Method == http.MethodGet }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ctx, cancel := context.WithCancelCause(t.Context())
			fake, url := startFake(t)
			var n atomic.Int64
			fake.Intercept = func(_ int, _ http.ResponseWriter, r *http.Request) bool {
				if tt.at(r, n.Add(1)) {
					cancel(errors.New("interrupt signal received"))
					<-r.Context().Done() // wait for the client to disconnect
					panic(http.ErrAbortHandler)
				}
				return false
			}
			code, rep, printed := replayFile(ctx, t, manyInvoices(20), "--target", url, "--concurrency", "2")
			if code != exitFailed || rep.result.Stopped != "interrupt signal received" {
				t.Errorf("exit code %d: %s", code, printed)
			}
			if !strings.Contains(printed, "stopped early: interrupt signal received") || rep.Operations == 0 || rep.CartsReadBack >= 20 {
				t.Errorf("%s", printed)
			}
		})
	}
}

func TestReportThatCannotBeWritten(t *testing.T) {
	_, url := startFake(t)
	var stderr bytes.Buffer
	code := run(t.Context(), []string{"replay", "--target", url, "--json", t.TempDir(), writeFile(t, oneInvoice)}, io.Discard, &stderr)
	if code != exitFailed {
		t.Errorf("exit code %d: %s", code, &stderr)
	}
}

// With --rate, a replay follows that rate. report and compare accept its result.
func TestReplayAtARate(t *testing.T) {
	_, url := startFake(t)
	began := time.Now()
	log := filepath.Join(t.TempDir(), "load.csv")
	code, rep, printed := replayFile(t.Context(), t, manyInvoices(50), "--target", url, "--rate", "400", "--log", log, "--assert", "err<1%", "--assert", "rate>1")
	if code != exitOK || rep.result.Requests != 200 || rep.result.Closed || rep.Mismatches != 0 || !strings.Contains(printed, "holds") {
		t.Errorf("exit code %d: %s", code, printed)
	}
	if took := time.Since(began); took < 490*time.Millisecond {
		t.Errorf("it took %v", took)
	}
	if content, err := os.ReadFile(log); err != nil || !strings.Contains(string(content), ",200,") {
		t.Errorf("%v: %s", err, content)
	}
	code, _, printed = replayFile(t.Context(), t, oneInvoice, "--target", url, "--assert", "max<1ns")
	if code != exitWrong || !strings.Contains(printed, "cartload: max<1ns: measured") {
		t.Errorf("exit code %d: %s", code, printed)
	}
	path := filepath.Join(t.TempDir(), "result.json")
	if err := writeJSON(path, rep.result); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if code := run(t.Context(), []string{"report", path}, &out, &out); code != exitOK {
		t.Errorf("exit code %d: %s", code, &out)
	}
	if code := run(t.Context(), []string{"compare", path, path}, &out, &out); code != exitOK {
		t.Errorf("exit code %d: %s", code, &out)
	}
}

func TestReplaySkipsUnrepresentableRows(t *testing.T) {
	_, url := startFake(t)
	code, rep, printed := replayFile(t.Context(), t, header+`1,A,TEE,9999,,1,,
A2,B,Adjust bad debt,1,,700.06,,
A3,B,Adjust bad debt,1,,-700.06,,
1,A,TEE,-1,,1,,
1,A,TEE,0,,1,,
1,A,TEE,1,,-1,,
1,P,PADS,1,,0.001,,
4,A,TEE,10000,,1,,
C5,A,TEE,-10000,,1,,
`, "--target", url)
	want := map[string]int64{"adjustment": 2, "no units": 1, "negative price": 1, "price below a penny": 1, "too many units": 2}
	if code != exitOK || rep.Carts != 1 || rep.Operations != 2 || !reflect.DeepEqual(rep.RowsSkipped, want) || !strings.Contains(printed, "rows skipped") {
		t.Errorf("exit code %d, skipped %v: %s", code, rep.RowsSkipped, printed)
	}
}

//go:build e2e

package node

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cartd/test/internal/harness"
)

// TestReplay replays real or synthetic invoices while the node is killed twice and restarted on the same data. cartload
// then compares every line and total with the files, and exits with code 3 if an acknowledged operation was lost or
// counted twice.
func TestReplay(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name  string
		files []string
		kills []int64 // response counts at which the node is killed
	}{
		{"synthetic day, killed twice", []string{harness.InventedDay(t)}, []int64{300, 900}},
		{"not killed", harness.Days(t), nil},
		{"three days, killed twice", harness.RealDays(t), []int64{1500, 5000}},
	} {
		t.Run(test.name, func(t *testing.T) {
			if len(test.files) == 0 {
				t.Skip("real invoices not found; set SHARED_DIR to use them")
			}
			replay(t, test.files, test.kills)
		})
	}
}

func replay(t *testing.T, files []string, kills []int64) {
	_, cartload := harness.Build(t)
	dir := t.TempDir()
	address := harness.FreeAddress(t)
	p := harness.Start(t, dir, "--listen", address)

	// The proxy counts responses, so that the kills happen during the replay.
	target := &url.URL{Scheme: "http", Host: address}
	reverse := httputil.NewSingleHostReverseProxy(target)
	reverse.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	var responses atomic.Int64
	due := make(chan struct{}, len(kills))
	reverse.ModifyResponse = func(*http.Response) error {
		n := responses.Add(1)
		for _, at := range kills {
			if n == at {
				due <- struct{}{}
			}
		}
		return nil
	}
	proxy := httptest.NewServer(reverse)
	defer proxy.Close()

	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	load := exec.CommandContext(ctx, cartload, append([]string{"replay", "--target", proxy.URL, "--format", "online-retail"}, files...)...)
	load.Env = harness.Environment()
	var output strings.Builder
	load.Stdout, load.Stderr = &output, &output
	if err := load.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- load.Wait() }()
	for range kills {
		select {
		case <-due:
			p.Kill()
			p = harness.Start(t, dir, "--listen", address)
		case err := <-ended:
			t.Fatalf("cartload ended before the server was killed: %v\n%s", err, output.String())
		}
	}
	if err := <-ended; err != nil {
		t.Errorf("cartload: %v\n%s\n%s", err, output.String(), p.Output())
	}
	t.Logf("\n%s", output.String())
	if code := p.Terminate(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, p.Output())
	}
}

//go:build e2e

package demo

import (
	"context"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"cartd/internal/cli"
	"cartd/test/internal/harness"
)

// TestBannerPrecedesTheFirstResponse acts as a script that waits for the demo's port, and then reads the addresses.
func TestBannerPrecedesTheFirstResponse(t *testing.T) {
	t.Parallel()
	address := harness.FreeAddress(t)
	_, port, err := net.SplitHostPort(address)
	harness.NoError(t, err)

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()

	out := new(harness.LogBuffer)
	running.Go(func() {
		cli.Run(ctx, []string{"demo", "--port", port, "--regions", "eu,us", "--no-load"}, os.Environ(), out, out)
	})

	harness.Await(t, "the demo responds", func() bool {
		response, err := http.Get("http://" + address + "/demo/state")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK
	})
	if output := out.String(); !strings.Contains(output, "API in eu") {
		t.Errorf("got the output %q at the first response, want the banner", output)
	}
}

// TestBannerLeadsToTheAPI checks that cartload verify works with the addresses in the banner.
func TestBannerLeadsToTheAPI(t *testing.T) {
	t.Parallel()
	_, cartload := harness.Build(t)
	d := startDemonstration(t, "--regions", "eu,us", "--no-load")
	var targets []string
	for _, m := range regexp.MustCompile(`API in (\w+) +(\S+)`).FindAllStringSubmatch(d.out.String(), -1) {
		targets = append(targets, m[1]+"="+m[2])
	}
	if len(targets) != 2 {
		t.Fatalf("got the addresses %q, want one for each region in the banner:\n%s", targets, d.out)
	}

	args := append([]string{"verify", "--follow-ready", "--duration", "2s", "--rest", "200ms", "--clients", "4"}, targets...)
	if out, err := exec.CommandContext(t.Context(), cartload, args...).CombinedOutput(); err != nil {
		t.Errorf("cartload verify: %v\n%s", err, out)
	}

	d.change("PATCH", "nodes/us-1", `{"state":"killed"}`)
	if status := d.call("GET", "/demo/nodes/us-1/readyz", "", nil); status != http.StatusServiceUnavailable {
		t.Errorf("a killed node's readiness has the status %d, want 503", status)
	}
	d.stop()
	<-d.done
}

func TestMissingPathLeadsToTheAPI(t *testing.T) {
	t.Parallel()
	d := startDemonstration(t, "--regions", "us", "--no-load")
	var problem struct{ Detail string }
	if status := d.call("POST", "/v1/carts", `{"currency":"EUR"}`, &problem); status != http.StatusNotFound {
		t.Errorf("got the status %d, want 404", status)
	}

	_, path, found := strings.Cut(problem.Detail, d.url)
	if !found || d.call("POST", path+"/v1/carts", `{"currency":"EUR"}`, nil) != http.StatusCreated {
		t.Errorf("the detail %q names no address that creates a cart", problem.Detail)
	}
	d.stop()
	<-d.done
}

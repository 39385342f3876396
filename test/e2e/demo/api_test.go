//go:build e2e

package demo

import (
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"cartd/test/internal/harness"
)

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

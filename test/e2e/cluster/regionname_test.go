//go:build e2e

package cluster

import (
	"net/http"
	"strings"
	"testing"

	"cartd/gossip"
	"cartd/test/internal/harness"
)

func TestNodeWithAnotherRegionNameIsNotReady(t *testing.T) {
	t.Parallel()
	key := gossip.GenerateKey().Text()
	first := harness.StartMember(t, key, nil, "--data-dir", t.TempDir(), "--drain-time", "0s")
	second := harness.StartMember(t, key, []*harness.Member{first}, "--data-dir", t.TempDir(), "--drain-time", "0s")
	harness.Await(t, "the region is active", first.AllActive(2))

	renamed := harness.StartMember(t, key, []*harness.Member{first}, "--data-dir", t.TempDir(), "--drain-time", "0s", "--region", "eu")
	harness.Await(t, "the node names the remedy", func() bool { return strings.Contains(renamed.Get("/readyz"), "start this node with --region local") })
	for m, want := range map[*harness.Member]int{first: http.StatusOK, second: http.StatusOK, renamed: http.StatusServiceUnavailable} {
		if got := m.ReadyStatus(); got != want {
			t.Errorf("got %d, want %d: %s", got, want, m.Get("/readyz"))
		}
	}
}

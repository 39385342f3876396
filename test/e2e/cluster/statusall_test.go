//go:build e2e

package cluster

import (
	"net/http"
	"strings"
	"testing"

	"cartd/gossip"
	"cartd/internal/cli"
	"cartd/test/internal/harness"
)

func TestStatusFindsAllNodes(t *testing.T) {
	t.Parallel()
	key := gossip.GenerateKey().Text()
	var nodes []*harness.Member
	for range 3 {
		nodes = append(nodes, harness.StartMember(t, key, nodes, "--data-dir", t.TempDir(), "--drain-time", "0s"))
	}
	var out strings.Builder
	shows := func(want int) func() bool {
		return func() bool {
			out.Reset()
			code := cli.Run(t.Context(), []string{"status", "--all"}, []string{"CARTD_ADMIN_LISTEN=" + nodes[0].AdminAddr().String()}, &out, &out)
			return code == 0 && strings.Count(out.String(), " active ") == want
		}
	}
	defer func() { t.Log(&out) }()
	harness.Await(t, "the status is ok and has three nodes", shows(3))

	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, nodes[0].API+"/debug/cluster", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Host = "status.cartd"
	if response, err := harness.Send(http.DefaultClient, r); err != nil || response.Status == http.StatusOK {
		t.Errorf("the public listener responded to a peer's status request with %d, %v", response.Status, err)
	}

	nodes[2].Halt()
	harness.Await(t, "the status is ok after a node has left cleanly", shows(2))
}

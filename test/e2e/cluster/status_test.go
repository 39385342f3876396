//go:build e2e

package cluster

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"cartd/internal/cli"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestOperatorCommands runs "cartd status" and "cartd members" against a two-node region and a one-node region.
func TestOperatorCommands(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	key := strings.TrimSpace(harness.Keygen(t))
	a := harness.StartMember(t, key, nil, "--database-url", url, "--zone", "one")
	b := harness.StartMember(t, key, []*harness.Member{a}, "--database-url", url, "--zone", "two")
	a.WantReady()
	b.WantReady()
	single := harness.StartMember(t, key, nil, "--data-dir", t.TempDir())
	admin := a.AdminAddr().String() + "," + b.AdminAddr().String()

	harness.Await(t, "status reports the region as ok", func() bool {
		code, stdout, _ := harness.Cartd(t, "status", "--admin", admin)
		return code == 0 && strings.HasPrefix(stdout, "ok: ") && strings.Count(stdout, " up ") == 2
	})
	code, stdout, stderr := harness.Cartd(t, "members", "--admin", a.AdminAddr().String())
	lines := strings.Split(stdout, "\n")
	if code != 0 || len(lines) != 4 || !strings.HasPrefix(lines[1], a.Region().Status().Self.Name) || !strings.Contains(lines[1], "this node") ||
		!strings.HasPrefix(lines[2], b.Region().Status().Self.Name) || !strings.Contains(lines[2], b.Addr().String()) {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
	code, stdout, _ = harness.Cartd(t, "status", "--json", "--admin", a.AdminAddr().String())
	if doc := new(status.Document); code != 0 || json.Unmarshal([]byte(stdout), doc) != nil || doc.Node.Name != a.Region().Status().Self.Name {
		t.Errorf("exit code %d: %s", code, stdout)
	}

	// This node has no peer to hold a write, and a local store does not acknowledge writes in a cluster.
	if code, stdout, _ := harness.Cartd(t, "status", "--admin", single.AdminAddr().String()); code != harness.StatusFailing || !strings.HasPrefix(stdout, "failing: ") {
		t.Errorf("exit code %d: %s", code, stdout)
	}
	b.Halt()
	harness.Await(t, "the region is at risk", func() bool {
		code, stdout, _ := harness.Cartd(t, "status", "--admin", admin)
		return code == harness.StatusAtRisk && strings.Contains(stdout, "only the database holds writes") && strings.Contains(stdout, "no answer")
	})
	if code, stdout, stderr := harness.Cartd(t, "members", "--admin", admin); code != 1 || !strings.Contains(stdout, "this node") || !strings.Contains(stderr, b.AdminAddr().String()) {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
	if code, stdout, stderr := harness.Cartd(t, "status", "--admin", b.AdminAddr().String()); code != 1 || stdout != "" || strings.Count(stderr, "\n") != 1 {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
	// The API listener must not be mistaken for the admin listener.
	if code, _, stderr := harness.Cartd(t, "status", "--admin", a.Addr().String()); code != 1 || !strings.Contains(stderr, "is this a node's --admin-listen address?") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

// TestOperatorCommandsStandalone runs the commands against a standalone node. They must tolerate environment variables
// that are meant for serve.
func TestOperatorCommandsStandalone(t *testing.T) {
	p := harness.Start(t, t.TempDir())
	address := strings.TrimPrefix(p.Admin, "http://")
	var out bytes.Buffer
	code := cli.Run(t.Context(), []string{"status"}, []string{"CARTD_ADMIN=" + address, "CARTD_DATA_DIR=x"}, &out, &out)
	if code != 0 || !strings.HasPrefix(out.String(), "ok: every acknowledged write is held by this node's disk\n") {
		t.Errorf("exit code %d: %s", code, &out)
	}
	if code, stdout, _ := harness.Cartd(t, "status", "--json", "--admin", address+","+address); code != 0 || strings.Count(stdout, `"checks"`) != 1 {
		t.Errorf("want a node that is listed twice to be queried once: exit code %d: %s", code, stdout)
	}
	if code, stdout, _ := harness.Cartd(t, "members", "--admin", address); code != 0 || stdout != "This node is standalone: it has no cluster key.\n" {
		t.Errorf("exit code %d: %s", code, stdout)
	}
	for _, args := range [][]string{{"status", "--admin", "here"}, {"members", "--admin", ""}, {"status", "now"}} {
		if code, _, stderr := harness.Cartd(t, args...); code != 2 || strings.Count(stderr, "\n") != 1 {
			t.Errorf("%v: exit code %d: %s", args, code, stderr)
		}
	}
}

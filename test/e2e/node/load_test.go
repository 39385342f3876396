//go:build e2e

package node

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"cartd/test/internal/harness"
)

// TestLoad checks that a node serves every kind of request in cartload's mix, and that cartload finds the node's
// process by itself.
func TestLoad(t *testing.T) {
	t.Parallel()
	_, cartload := harness.Build(t)
	p := harness.Start(t, t.TempDir())
	file := filepath.Join(t.TempDir(), "result.json")
	output, err := exec.CommandContext(t.Context(), cartload, "run", "--target", p.API, "--rate", "500", "--duration", "2s", "--carts", "50",
		"--cart-writes", "10", "--mix", "browse=1,add=2,set=2,remove=2,clear=1", "--arrivals", "poisson", "--json", file).CombinedOutput()
	if err != nil {
		t.Fatalf("cartload: %v\n%s", err, output)
	}
	var result struct {
		Requests, Answered int64
		Latency            map[string]any
		Processes          []struct{ PID int }
	}
	content, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(content, &result)
	}
	if err != nil || result.Answered != result.Requests || result.Answered < 800 || len(result.Latency) != 6 {
		t.Errorf("%v\n%s", err, output)
	}
	if runtime.GOOS == "linux" && (len(result.Processes) != 2 || result.Processes[1].PID != p.Cmd.Process.Pid) {
		t.Errorf("got processes %v, want two, the second with pid %d", result.Processes, p.Cmd.Process.Pid)
	}
}

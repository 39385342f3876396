//go:build release && linux

package bench

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/cartload/result"
	"cartd/test/internal/harness"
)

// measureWithCartload measures an overload of one node without buyers. cartload's adds carry titles and prices, so they are dearer
// than those of [crowded].
func (res *results) measureWithCartload(b *testing.B) {
	capacity := runCartloadOnOneCore(b, nil, "--closed", "--connections", fmt.Sprint(batchConnections)).Rate
	over := runCartloadOnOneCore(b, shedding, "--rate", fmt.Sprintf("%.0f", 1.5*capacity), "--connections", fmt.Sprint(crowdConnections))
	res.record(measurement{name: "cartload: capacity", unit: "/s"}, capacity)
	res.record(measurement{name: "cartload: p90 of served requests", unit: " ms", limit: 250}, msAt(over.Successes.Values(), 90))
	res.record(measurement{name: "cartload: served, against the capacity", unit: "%", floor: 65}, 100*over.Rate/capacity)
}

// runCartloadOnOneCore runs a load against a new node that has one core.
func runCartloadOnOneCore(b *testing.B, nodeArgs []string, loadArgs ...string) (r result.Result) {
	cartd, cartload := harness.Build(b)
	cores, file := allowedCores(b), filepath.Join(b.TempDir(), "result.json")
	serve := append([]string{"--cpu-list", cores[0], cartd}, harness.ServeArgs()...)
	node := harness.LaunchCommand(b, exec.Command("taskset", append(append(serve, "--data-dir", b.TempDir()), nodeArgs...)...))
	defer node.Kill()
	run := []string{
		"--cpu-list", strings.Join(cores[1:], ","), cartload, "run", node.API, "--mix", "browse=50,add=50", "--json", file,
		"--carts", fmt.Sprint(crowdCarts), "--cart-lines", fmt.Sprint(crowdLines), "--cart-writes", "2000",
		"--warm-up", fmt.Sprint(onsetSeconds, "s"), "--duration", fmt.Sprint(overloadSeconds-onsetSeconds, "s"),
	}
	if out, err := exec.Command("taskset", append(run, loadArgs...)...).CombinedOutput(); err != nil {
		b.Fatalf("cartload: %v\n%s", err, out)
	}
	text, err := os.ReadFile(file)
	harness.NoError(b, err)
	harness.NoError(b, json.Unmarshal(text, &r))
	return r
}

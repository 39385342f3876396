//go:build release && linux

package bench

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/internal/cartload/result"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// measureOpenLoop sends both builds 1.5 times this build's capacity, whether or not they respond. cartload's adds carry titles and
// prices, so they are dearer than those of [crowded].
func (res *results) measureOpenLoop(b *testing.B) {
	builds := comparedBuilds(b)
	capacity := loadOneCore(b, builds[0].program, unprotected, "--closed", "--connections", fmt.Sprint(batchConnections)).Rate
	res.record(measurement{name: "open loop: capacity", unit: "/s"}, capacity)
	var served []float64
	for _, of := range builds {
		over := loadOneCore(b, of.program, shedding, "--rate", fmt.Sprintf("%.0f", 1.5*capacity), "--connections", fmt.Sprint(crowdConnections))
		res.recordFor(of, measurement{name: "open loop: p90 of served requests", unit: " ms", limit: 250}, msAt(over.Successes.Values(), 90))
		res.recordFor(of, measurement{name: "open loop: served, against the capacity", unit: "%", floor: 65}, 100*over.Rate/capacity)
		served = append(served, over.Rate)
	}
	res.record(measurement{name: "open loop: served, against " + builds[1].name, unit: "×", floor: 1}, served[0]/served[1])
}

// loadOneCore runs cartload against a new node that has one core.
func loadOneCore(b *testing.B, program string, nodeArgs []string, loadArgs ...string) result.Result {
	node := startOnOneCore(b, program, nodeArgs...)
	defer node.Kill()
	args := []string{
		node.API, "--mix", "browse=50,add=50",
		"--carts", fmt.Sprint(crowdCarts), "--cart-lines", fmt.Sprint(crowdLines), "--cart-writes", "2000",
		"--warm-up", fmt.Sprint(onsetSeconds, "s"), "--duration", (*benchDuration / 5).String(),
	}
	return runCartload(b, allowedCores(b)[1:], append(args, loadArgs...)...)
}

// startOnOneCore starts a node on the first of the allowed cores.
func startOnOneCore(b *testing.B, program string, args ...string) *harness.Process {
	command := slices.Concat([]string{"--cpu-list", allowedCores(b)[0], program}, harness.ServeArgs(), []string{"--data-dir", b.TempDir()}, args)
	node := harness.LaunchCommand(b, exec.Command("taskset", command...))
	if node.API == "" {
		b.Fatalf("cartd did not start:\n%s", node.Output())
	}
	return node
}

func runCartload(tb testing.TB, cores []string, args ...string) (r result.Result) {
	_, cartload := harness.Build(tb)
	file := filepath.Join(tb.TempDir(), "result.json")
	command := append([]string{"--cpu-list", strings.Join(cores, ","), cartload, "run", "--json", file}, args...)
	if out, err := exec.Command("taskset", command...).CombinedOutput(); err != nil {
		tb.Fatalf("cartload: %v\n%s", err, out)
	}
	harness.NoError(tb, json.Unmarshal([]byte(filetest.Content(tb, file)), &r))
	return r
}

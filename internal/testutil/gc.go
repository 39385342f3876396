package testutil

import (
	"os"
	"runtime/debug"
	"slices"
	"strings"
)

// CollectLess makes the garbage collector run less often, which speeds up tests that allocate a lot but keep little. Call
// it in TestMain. It does nothing if GOGC is set or benchmarks run.
func CollectLess() {
	benchmarks := slices.ContainsFunc(os.Args, func(arg string) bool { return strings.HasPrefix(arg, "-test.bench") })
	if !benchmarks && os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
}

package pgtest

import (
	"flag"
	"runtime"
	"strconv"
)

// RaiseParallelism raises the default of -parallel to at least four, and parses the flags. Call it in the TestMain of
// tests that spend most of their time waiting for servers.
func RaiseParallelism() {
	_ = flag.Set("test.parallel", strconv.Itoa(max(4, runtime.GOMAXPROCS(0)))) // every test binary has this flag
	flag.Parse()
}

package pgtest

import (
	"flag"
	"runtime"
	"strconv"
)

// RaiseParallelism has at least four tests run at a time, unless -parallel says otherwise. It is for the TestMain of tests
// that wait for servers more than they work, and parses the flags.
func RaiseParallelism() {
	_ = flag.Set("test.parallel", strconv.Itoa(max(4, runtime.GOMAXPROCS(0)))) // a test binary has that flag
	flag.Parse()
}

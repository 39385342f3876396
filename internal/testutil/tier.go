package testutil

import (
	"flag"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The tier comes from the binary's build information. Files with build constraints would make the go command compile this
// package, and every test that imports it, again for each tier.
var e2e, release = hasBuildTag("e2e"), hasBuildTag("release")

func hasBuildTag(tag string) bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool {
		return s.Key == "-tags" && slices.Contains(strings.Split(s.Value, ","), tag)
	})
}

// Long reports whether a tier other than the default one is running.
func Long() bool { return e2e || release }

// FullSize reports whether tests should run all their repetitions. Otherwise they still run every scenario of their tier.
// The small sizes apply with TEST_SIZE=small, and under the race detector, which slows tests down about tenfold.
func FullSize() bool { return Long() && !Race && os.Getenv("TEST_SIZE") != "small" }

// Size returns full if [FullSize] is true, and small otherwise.
func Size[T any](small, full T) T {
	if FullSize() {
		return full
	}
	return small
}

// InDefaultTier returns fewer in the default tier, and usual otherwise. Unlike with [Size], make e2e-short runs the larger size.
func InDefaultTier[T any](fewer, usual T) T {
	if Long() {
		return usual
	}
	return fewer
}

// UnderRace returns fewer under the race detector, and usual otherwise. It is for repetitions that add no concurrency.
func UnderRace[T any](fewer, usual T) T {
	if Race {
		return fewer
	}
	return usual
}

// SkipUnderRace skips a test of the default tier under the race detector, which would slow it down or disturb what it
// measures. Other tests must run the same goroutines.
func SkipUnderRace(tb testing.TB) {
	tb.Helper()
	if Race {
		tb.Skip("not run under the race detector: adds no concurrency to the other tests")
	}
}

// SkipUnlessLong skips a slow test in the default tier.
func SkipUnlessLong(tb testing.TB) {
	tb.Helper()
	if !Long() {
		tb.Skip("slow: runs with -tags e2e (make e2e)")
	}
}

// SkipUnlessRelease skips a test outside the release tier.
func SkipUnlessRelease(tb testing.TB) {
	tb.Helper()
	if !release {
		tb.Skip("runs with -tags release (.ci/run release)")
	}
}

// LimitChecks lowers the number of cases per property test to small unless [FullSize] is true. Call it in TestMain before the
// flags are parsed, so that -rapid.checks still takes precedence.
func LimitChecks(small int) {
	if FullSize() {
		return
	}
	if err := flag.Set("rapid.checks", strconv.Itoa(small)); err != nil {
		panic(err)
	}
}

//go:build release && linux

// Package bench measures cartd as running processes. The bench-* targets of the Makefile run its benchmarks.
package bench

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

//go:build release && linux

// Package distant checks that two regions keep selling across a long-distance link with the kernel's own TCP. Run it with make
// chaos-link.
package distant

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

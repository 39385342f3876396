//go:build release

// Package upgrade runs this build beside every release and beside a simulated future one.
package upgrade

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

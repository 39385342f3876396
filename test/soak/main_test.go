//go:build release

// Package soak runs nodes and the demo for a long time, and checks that their resource use does not grow.
package soak

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

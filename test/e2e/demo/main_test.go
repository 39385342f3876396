//go:build e2e

// Package demo tests the demo command.
package demo

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

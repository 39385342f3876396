//go:build release

// Package patroni checks that sales and payments survive the failovers of a real Patroni cluster in synchronous mode.
package patroni

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

//go:build e2e

// Package platform tests standalone nodes as a container platform runs them: on one database, without a volume, and
// with the next instance starting before the last one stops.
package platform

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

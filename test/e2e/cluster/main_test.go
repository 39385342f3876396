//go:build e2e

// Package cluster tests the nodes of one region: forwarding, draining, key changes and database outages.
package cluster

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) {
	installResolver()
	harness.Main(m)
}

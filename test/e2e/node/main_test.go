//go:build e2e

// Package node tests one node as a real process: its listeners, disk faults, PostgreSQL and replayed traffic.
package node

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

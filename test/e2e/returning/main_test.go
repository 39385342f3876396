//go:build e2e

// Package returning tests nodes that return with their data directories after the cluster has gone on without them.
//
// The nodes run with their real lifetimes. Between two phases, the test stops them, and moves their clocks and the database's ahead.
package returning

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

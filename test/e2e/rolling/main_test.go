//go:build e2e

// Package rolling replays traffic at a cluster while its nodes restart one by one or its database fails.
package rolling

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

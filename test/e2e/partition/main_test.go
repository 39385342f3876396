//go:build e2e

// Package partition tests logins, erasures and checkouts while regions are partitioned and nodes are killed.
package partition

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

//go:build e2e

// Package region tests several regions: replication between them, and the loss of one.
package region

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

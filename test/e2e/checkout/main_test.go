//go:build e2e

// Package checkout tests checkout and webhooks across crashes and ledger failures.
package checkout

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

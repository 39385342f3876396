//go:build e2e

// Package customer tests customers' tokens, keys and erasure, and the back-office commands.
package customer

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

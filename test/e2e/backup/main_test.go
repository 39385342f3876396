//go:build e2e

// Package backup tests backup, restore and spill files.
package backup

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

//go:build e2e

// Package backup tests backup and restore, and the files of unsaved writes.
package backup

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

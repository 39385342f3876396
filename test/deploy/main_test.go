// Package deploy checks the files in deploy/ against the flags and metrics of cartd.
package deploy

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

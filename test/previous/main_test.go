//go:build release

// Package previous checks that programs written for the latest release work with this build. It takes that release from
// the Git history, runs its clients and example shops against this build's node, and compares the two versions' OpenAPI
// files, client types, flags and metrics.
//
// The tests install their npm packages in temporary directories. They run one at a time, because the release's tests use
// real clocks. Intended differences are listed in .ci/accepted.txt.
package previous

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

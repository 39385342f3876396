// Package handbook checks the operators' pages against the code. The default tier checks their numbers and messages, and
// that every command block has a scenario. The release tier runs the scenarios, with the commands as printed.
package handbook

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

//go:build e2e

package testutil

import "testing"

// If the tag went unnoticed, the slow tests would be skipped and the tier would pass.
func TestE2ETagSelectsTheTier(t *testing.T) {
	if !e2e || !Long() {
		t.Error("the build tag e2e did not select the end-to-end tier")
	}
}

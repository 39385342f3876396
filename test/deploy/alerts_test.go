package deploy

import (
	"os/exec"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

// TestAlertRules checks with promtool that the alert rules are valid and fire as alerts_test.yml expects.
func TestAlertRules(t *testing.T) {
	testutil.SkipUnlessLong(t)
	testutil.Tool(t, "promtool")
	for _, args := range [][]string{{"check", "rules", "alerts.yml"}, {"test", "rules", "alerts_test.yml"}} {
		cmd := exec.CommandContext(t.Context(), "promtool", args...)
		cmd.Dir = testutil.Path("deploy", "prometheus")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

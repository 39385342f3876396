package handbook

import (
	"strings"
	"testing"

	"cartd/internal/testutil/handbook"
)

func TestHandbookDeployment(t *testing.T) {
	followPage(t, "deployment.md", handbook.Scenario{Name: "settings", Run: checkSettings})
}

// checkSettings runs cartd check with the page's example settings. The command does not connect to the addresses in
// them.
func checkSettings(_ *testing.T, o *handbook.Operator) {
	o.Start("umask 077; cartd keygen > cluster.keys; cartd keygen > customer.key").Succeeds()
	for _, section := range []string{"A region", "Several regions"} {
		for setting := range strings.FieldsSeq(o.Section(section).Block("CARTD_")) {
			name, value, _ := strings.Cut(setting, "=")
			o.Set(name, strings.TrimPrefix(value, "/etc/cartd/"))
		}
		o.Start("cartd check").Succeeds()
	}
}

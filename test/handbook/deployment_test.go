package handbook

import (
	"strings"
	"testing"

	"cartd/internal/testutil/handbook"
)

func TestHandbookDeployment(t *testing.T) {
	followPage(t, "deployment.md", handbook.Scenario{Name: "settings", Run: checkSettings})
}

// checkSettings gives the settings of the page to cartd check, which connects to none of their addresses.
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

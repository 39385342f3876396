package cli

import (
	"strings"
	"testing"
)

func TestAPIKeyCommand(t *testing.T) {
	for scopes, ends := range map[string]string{"storefront": " storefront shop\n", "admin": " admin shop\n", "storefront,admin": " admin,storefront shop\n"} {
		if key, line := apikey(t, "--scope", scopes, "--name", "shop"); !strings.HasSuffix(line, ends) {
			t.Errorf("scopes %s: got key %s and line %q, want the scopes and name at the end of the line", scopes, key, line)
		}
	}
	for args, wantText := range map[string]string{
		"":                          "--scope is required",
		"--scope root":              `unknown scope "root"`,
		"--scope admin --name über": "--name",
		"--scope admin FILE":        "unknown command",
	} {
		if code, stdout, stderr := runWithInput(t, "", append([]string{"apikey"}, strings.Fields(args)...)...); code != 2 || stdout != "" || !strings.Contains(stderr, wantText) {
			t.Errorf("%q: exit code %d: %s%s", args, code, stdout, stderr)
		}
	}
}

package cli

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"cartd/internal/node"
	"cartd/internal/testutil/filetest"
)

func mustConfig(t *testing.T, args string, environ ...string) node.Config {
	t.Helper()
	c, err := ParseServeFlags(strings.Fields(args), environ)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// oneLine writes line breaks as \n, as on a platform whose variables have only one line.
func oneLine(text string) string { return strings.ReplaceAll(text, "\n", `\n`) }

func TestSecretsAsVariables(t *testing.T) {
	_, shop := apikey(t, "--scope", "storefront", "--name", "shop")
	_, staff := apikey(t, "--scope", "admin", "--name", "staff")
	for name, form := range map[string]func(string) string{"several lines": strings.Clone, "one line": oneLine} {
		c := mustConfig(t, "", "CARTD_API_KEYS="+form(shop+staff), "CARTD_WEBHOOK_SECRET="+form("whsec_"+keygen(t)+"whsec_"+keygen(t)),
			"CARTD_JWT_ISSUER=login", "CARTD_JWT_SECRET="+keygen(t), "CARTD_JWT_PROVIDER=issuer=other,secret="+keygen(t))
		if got := len(c.APIKeys.Names()); got != 2 || c.APIKeysFile != "" {
			t.Errorf("%s: got %d API keys from file %q, want 2 and no file", name, got, c.APIKeysFile)
		}
		if got := len(c.Checkout.WebhookSecrets); got != 2 || c.Checkout.WebhookSecretFile != "" {
			t.Errorf("%s: got %d webhook secrets from file %q, want 2 and no file", name, got, c.Checkout.WebhookSecretFile)
		}
		if p := c.Customers.Providers; len(p) != 2 || p[0].Secret == nil || p[1].Secret == nil || len(p[0].Files)+len(p[1].Files) > 0 {
			t.Errorf("%s: got the providers %v, want two with a secret and without files", name, p)
		}
		c = mustConfig(t, "", "CARTD_CLUSTER_KEY="+form(keygen(t)+keygen(t)), "CARTD_CUSTOMER_KEY="+form(keygen(t)))
		if c.Customers.Key == nil {
			t.Errorf("%s: no customer key", name)
		}
		if got := len(c.Cluster.Keys.Fingerprints()); got != 2 {
			t.Errorf("%s: got %d cluster keys, want 2", name, got)
		}
	}
}

func TestSecretFlagOverridesItsTwinsVariable(t *testing.T) {
	secret := "whsec_" + strings.TrimSpace(keygen(t))
	file := filetest.New(t, secret)
	if c := mustConfig(t, "--webhook-secret-file "+file, "CARTD_WEBHOOK_SECRET=invalid"); c.Checkout.WebhookSecretFile != file {
		t.Errorf("got the file %q, want %q", c.Checkout.WebhookSecretFile, file)
	}
	if c := mustConfig(t, "--webhook-secret "+secret, "CARTD_WEBHOOK_SECRET_FILE=missing"); len(c.Checkout.WebhookSecrets) != 1 {
		t.Error("the flag's secret is not used")
	}
}

// TestSecretsAreNeverPrinted makes the usual mistakes with each secret.
func TestSecretsAreNeverPrinted(t *testing.T) {
	key, line := apikey(t, "--scope", "admin")
	for _, test := range []struct{ command, variable, good, bad string }{
		{"check", "API_KEYS", line, key},
		{"check", "CLUSTER_KEY", keygen(t), keygen(t)[:40]},
		{"check", "CUSTOMER_KEY", keygen(t), keygen(t)[:40]},
		{"check", "WEBHOOK_SECRET", "whsec_" + keygen(t), keygen(t)},
		{"check --jwt-issuer login", "JWT_SECRET", keygen(t), keygen(t)[:20]},
		{"token --sub ada --jwt-issuer login", "JWT_SECRET", keygen(t), keygen(t)[:20]},
		{"carts list", "API_KEY", key, line},
	} {
		name, good := "CARTD_"+test.variable, strings.TrimSpace(test.good)
		flag := "--" + strings.ToLower(strings.ReplaceAll(test.variable, "_", "-"))
		for want, environ := range map[string][]string{
			flag:                     {name + "=" + test.bad},
			"cartd: " + flag:         {name + "="},
			"instead of a file name": {name + "_FILE=" + good},
			"contradict":             {name + "=" + good, name + "_FILE=" + filetest.New(t, good)},
		} {
			var out bytes.Buffer
			code := Run(t.Context(), strings.Fields(test.command), environ, &out, &out)
			if got := out.String(); code != 2 || !strings.Contains(got, want) || strings.Contains(got, good[8:20]) || strings.Contains(got, test.bad[8:20]) {
				t.Errorf("%s with %q: got exit code %d and %q, want 2 and %q without the secret", test.command, environ, code, got, want)
			}
		}
		if _, help, _ := cartd(t, append(strings.Fields(test.command), flag, good, "--help")...); !strings.Contains(help, flag+" ") || strings.Contains(help, good) {
			t.Errorf("%s --help must list %s without its value: %s", test.command, flag, help)
		}
	}
}

func TestUnreadableKeyIsNotToBeReplaced(t *testing.T) {
	file := newKeyFile(t)
	if err := os.Chmod(file, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := os.ReadFile(file); err == nil {
		t.Skip("this user can read every file")
	}
	if _, _, got := cartd(t, "check", "--customer-key-file", file); !strings.Contains(got, "permission denied; let user") || strings.Contains(got, "keygen") {
		t.Errorf("got %q, want the permission problem and no advice to make a key", got)
	}
}

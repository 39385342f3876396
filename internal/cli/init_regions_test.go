package cli

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/internal/node"
)

const (
	euDatabase = `postgres://cartd:hunter2$'x@db.eu.internal/cartd?sslmode=verify-full&connect_timeout=3`
	usDatabase = "postgres://cartd:hunter2@db.us.internal/cartd?sslmode=verify-full"
)

func mustWrite(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// initEU writes a region with a shop and products, and returns its directory etc.
func initEU(t *testing.T, args ...string) (etc string, files map[string]string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "Ada's shop")
	mustInit(t, dir, append(args, "--region", "eu", "--database-url", euDatabase)...)

	etc = filepath.Join(dir, "etc")
	mustWrite(t, filepath.Join(etc, "products.csv"), "sku,title,price,currency\nMUG,Mug,9.50,EUR\n")
	return etc, filesIn(t, dir)
}

var (
	euMachines  = []string{"--nodes", "10.0.0.7,fd00::8", "--proxy", "10.0.0.2", "--shop", "https://shop.example", "--url", "https://carts.shop.example"}
	euRehearsal = []string{"--in-place", "--nodes", "127.0.0.1:8080,127.0.0.1:8090", "--shop", "http://127.0.0.1:8000", "--url", "http://127.0.0.1:8080"}
)

// configOf returns the configuration of a node whose /etc/cartd is the directory etc.
func configOf(t *testing.T, etc, settings string) node.Config {
	t.Helper()
	variables := variablesOf(t, settings)
	for i := range variables {
		variables[i] = strings.ReplaceAll(variables[i], "/etc/cartd", etc)
	}
	return mustConfig(t, "", variables...)
}

func wantRegion(t *testing.T, c node.Config, want ...string) {
	t.Helper()
	got := []string{c.Cluster.Region, c.DatabaseURL, c.Cluster.WANListen, strings.Join(c.Cluster.Join, ","), strings.Join(c.Cluster.JoinWAN, ",")}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if c.Checkout.LedgerURL != euDatabase {
		t.Errorf("%s has the ledger %q, want the database of eu", c.Cluster.Region, c.Checkout.LedgerURL)
	}
}

func TestInitAddsRegions(t *testing.T) {
	euEtc, eu := initEU(t, euMachines...)
	mustWrite(t, filepath.Join(euEtc, "cartd.env"), eu["etc/cartd.env"]+"CARTD_MAX_LINES=77") // by hand, without a line end
	mustWrite(t, filepath.Join(euEtc, "node.env"), eu["10.0.0.7/node.env"])

	usDir := t.TempDir()
	usEtc := filepath.Join(usDir, "etc")
	us, report := mustInit(t, usDir, "--region", "us", "--nodes", "10.1.0.7,10.1.0.8", "--database-url", usDatabase, "--add-to", euEtc,
		"--proxy", "10.1.0.2", "--url", "https://carts.shop.example")

	for name, text := range eu {
		if strings.HasPrefix(name, "etc/") && name != "etc/cartd.env" && us[name] != text {
			t.Errorf("%s differs from that of eu", name)
		}
	}
	if us["etc/node.env"]+us["admin.key"]+us["backend.env"] != "" || !strings.Contains(us["haproxy.cfg"], "10.1.0.8:8080") {
		t.Errorf("got the files %q", slices.Sorted(maps.Keys(us)))
	}
	if want := "'root@[fd00::8]:/etc/cartd/cartd.env'"; !strings.Contains(report, want) {
		t.Errorf("the output lacks %s: %s", want, report)
	}

	wantRegion(t, configOf(t, euEtc, us["region-eu.env"]+eu["10.0.0.7/node.env"]),
		"eu", euDatabase, "10.0.0.7:7948", "10.0.0.7:7946,[fd00::8]:7946", "10.1.0.7:7948,10.1.0.8:7948")
	wantRegion(t, configOf(t, usEtc, us["etc/cartd.env"]+us["10.1.0.8/node.env"]),
		"us", usDatabase, "10.1.0.8:7948", "10.1.0.7:7946,10.1.0.8:7946", "10.0.0.7:7948,[fd00::8]:7948")
	for _, want := range []string{"CARTD_MAX_LINES=77", "CARTD_TRUSTED_PROXY=10.1.0.2", "CARTD_QUOTE_URL=https://shop.example/cartd/quote"} {
		if !slices.Contains(variablesOf(t, us["etc/cartd.env"]), want) {
			t.Errorf("us lacks %s", want)
		}
	}

	const apDatabase = "postgres://db.ap.internal/cartd?sslmode=verify-full"
	mustWrite(t, filepath.Join(euEtc, "cartd.env"), us["region-eu.env"])
	ap, _ := mustInit(t, t.TempDir(), "--region", "ap", "--nodes", "10.2.0.7", "--database-url", apDatabase, "--add-to", usEtc, "--add-to", euEtc)
	wantRegion(t, configOf(t, usEtc, ap["etc/cartd.env"]+ap["10.2.0.7/node.env"]),
		"ap", apDatabase, "10.2.0.7:7948", "10.2.0.7:7946", "10.0.0.7:7948,10.1.0.7:7948,10.1.0.8:7948,[fd00::8]:7948")
	wantRegion(t, configOf(t, usEtc, ap["region-us.env"]+us["10.1.0.8/node.env"]),
		"us", usDatabase, "10.1.0.8:7948", "10.1.0.7:7946,10.1.0.8:7946", "10.0.0.7:7948,10.2.0.7:7948,[fd00::8]:7948")
}

func TestInitAddsARegionToEditedSettings(t *testing.T) {
	euEtc, eu := initEU(t, euMachines...)
	mustWrite(t, filepath.Join(euEtc, "database.url"), euDatabase+"\n")
	inFile := regexp.MustCompile(`(?m)^CARTD_DATABASE_URL=.*`).ReplaceAllString(eu["etc/cartd.env"], `CARTD_DATABASE_URL_FILE="/etc/cartd/database.url"`)
	mustWrite(t, filepath.Join(euEtc, "cartd.env"), inFile+"  CARTD_WAN_LISTEN=':9000'\n")

	usDir := t.TempDir()
	us, _ := mustInit(t, usDir, "--region", "us", "--nodes", "10.1.0.7", "--database-url", usDatabase, "--add-to", euEtc)
	wantRegion(t, configOf(t, filepath.Join(usDir, "etc"), us["etc/cartd.env"]+us["10.1.0.7/node.env"]),
		"us", usDatabase, "10.1.0.7:9000", "10.1.0.7:7946", "10.0.0.7:9000,[fd00::8]:9000")
}

func TestInitRehearsesRegions(t *testing.T) {
	euEtc, eu := initEU(t, euRehearsal...)
	us, _ := mustInit(t, t.TempDir(), "--in-place", "--region", "us", "--nodes", "127.0.0.1:8180", "--database-url", usDatabase, "--add-to", euEtc)

	wantRegion(t, configOf(t, euEtc, eu["etc/cartd.env"]+eu["127.0.0.1_8090/node.env"]),
		"eu", euDatabase, "127.0.0.1:8094", "127.0.0.1:8082,127.0.0.1:8092", "")
	wantRegion(t, configOf(t, euEtc, us["region-eu.env"]+eu["127.0.0.1_8090/node.env"]),
		"eu", euDatabase, "127.0.0.1:8094", "127.0.0.1:8082,127.0.0.1:8092", "127.0.0.1:8184")
	wantRegion(t, configOf(t, euEtc, us["etc/cartd.env"]+us["127.0.0.1_8180/node.env"]),
		"us", usDatabase, "127.0.0.1:8184", "127.0.0.1:8182", "127.0.0.1:8084,127.0.0.1:8094")
}

func TestInitRefusesARegionThatDoesNotFit(t *testing.T) {
	eu, _ := initEU(t, euMachines...)
	rehearsal, _ := initEU(t, euRehearsal...)
	incomplete, _ := initEU(t, euMachines...)
	if err := os.Remove(filepath.Join(incomplete, "customer.key")); err != nil {
		t.Fatal(err)
	}
	standalone, apart := t.TempDir(), t.TempDir()
	mustInit(t, standalone)
	mustInit(t, apart, "--region", "ap", "--nodes", "10.2.0.7", "--database-url", "postgres://db.ap.internal/cartd")

	for want, args := range map[string][]string{
		"another --region":           {"--add-to", eu, "--region", "eu"},
		"a database of its own":      {"--add-to", eu, "--database-url", euDatabase},
		"a node of eu":               {"--add-to", eu, "--nodes", "10.0.0.7"},
		"named twice":                {"--add-to", eu, "--add-to", eu},
		"the ledger's URL differs":   {"--add-to", eu, "--add-to", filepath.Join(apart, "etc")},
		"make it a cluster first":    {"--add-to", filepath.Join(standalone, "etc")},
		"name a copy of a node's":    {"--add-to", standalone},
		"customer.key":               {"--add-to", incomplete},
		"all regions are a rehears":  {"--add-to", rehearsal},
		"needs --add-to":             {"--no-checkout"},
		"--shop contradicts":         {"--add-to", eu, "--shop", "https://shop.example"},
		"set both --proxy":           {"--add-to", eu, "--url", "https://carts.shop.example"},
		"contradicts --secrets-from": {"--add-to", eu, "--secrets-from", eu},
		"would share a port":         {"--add-to", rehearsal, "--in-place", "--nodes", "127.0.0.1:8094"},
	} {
		if !slices.Contains(args, "--nodes") {
			args = append(args, "--nodes", "10.1.0.7")
		}

		dir := t.TempDir()
		code, _, got := cartd(t, append([]string{"init", dir, "--region", "us", "--database-url", usDatabase}, args...)...)
		if code == 0 || !strings.Contains(got, want) || strings.Contains(got, "hunter2") || len(filesIn(t, dir)) > 0 {
			t.Errorf("got exit code %d and %q, want %q and no file", code, got, want)
		}
	}
}

// withoutShop returns the arguments of a region that has no webhook.
func withoutShop(args []string) []string {
	return slices.Clip(args[:slices.IndexFunc(args, func(arg string) bool { return arg == "--proxy" || arg == "--shop" })])
}

func TestInitAddsRegionsWithoutALedger(t *testing.T) {
	for name, test := range map[string]struct {
		file, setting string // added to the settings of eu
		args          []string
	}{
		"by choice":            {"cartd.env", "", []string{"--no-checkout"}},
		"already listening":    {"cartd.env", "CARTD_WAN_LISTEN=:7948\n#CARTD_LEDGER_URL=" + usDatabase, nil},
		"listening by its own": {"node.env", "CARTD_WAN_LISTEN=:7948", nil},
	} {
		t.Run(name, func(t *testing.T) {
			euEtc, eu := initEU(t, withoutShop(euMachines)...)
			mustWrite(t, filepath.Join(euEtc, test.file), eu["etc/"+test.file]+test.setting)
			args := []string{"--region", "us", "--nodes", "10.1.0.7", "--database-url", usDatabase, "--add-to", euEtc}
			us, report := mustInit(t, t.TempDir(), append(args, test.args...)...)
			if !strings.Contains(report, "no ledger") {
				t.Errorf("the output does not say that there is no ledger: %s", report)
			}

			mustWrite(t, filepath.Join(euEtc, "cartd.env"), us["region-eu.env"])
			ap, _ := mustInit(t, t.TempDir(), "--region", "ap", "--nodes", "10.2.0.7", "--database-url", "postgres://db.ap.internal/cartd", "--add-to", euEtc)
			for _, settings := range []string{us["region-eu.env"], us["etc/cartd.env"], ap["region-eu.env"], ap["etc/cartd.env"]} {
				if c := configOf(t, euEtc, settings+eu["10.0.0.7/node.env"]); c.HasLedger() {
					t.Errorf("%s has a ledger", c.Cluster.Region)
				}
			}
		})
	}
}

func TestInitRehearsesRegionsWithoutALedger(t *testing.T) {
	euEtc, eu := initEU(t, withoutShop(euRehearsal)...)
	args := []string{"--in-place", "--region", "us", "--nodes", "127.0.0.1:8180", "--database-url", usDatabase, "--add-to", euEtc}
	chosen, _ := mustInit(t, t.TempDir(), append(args, "--no-checkout")...)
	mustWrite(t, filepath.Join(euEtc, "cartd.env"), strings.Replace(eu["etc/cartd.env"], "CARTD_LEDGER_URL", "#CARTD_LEDGER_URL", 1))
	edited, _ := mustInit(t, t.TempDir(), args...)

	for _, settings := range []string{chosen["region-eu.env"], chosen["etc/cartd.env"], edited["region-eu.env"], edited["etc/cartd.env"]} {
		if c := configOf(t, euEtc, settings+eu["127.0.0.1_8080/node.env"]); c.HasLedger() {
			t.Errorf("%s has a ledger", c.Cluster.Region)
		}
	}
}

func TestInitKeepsALedgerThatIsInUse(t *testing.T) {
	euEtc, eu := initEU(t, withoutShop(euMachines)...)
	args := []string{"--region", "us", "--nodes", "10.1.0.7", "--database-url", usDatabase, "--add-to", euEtc}
	us, _ := mustInit(t, t.TempDir(), args...)
	if got := configOf(t, euEtc, us["etc/cartd.env"]+us["10.1.0.7/node.env"]).Checkout.LedgerURL; got != euDatabase {
		t.Errorf("us has the ledger %q, want the database of eu", got)
	}

	for _, test := range []struct{ settings, want string }{
		{us["region-eu.env"], "contradicts CARTD_LEDGER_URL"},
		{eu["etc/cartd.env"] + "CARTD_LEDGER_URL=postgres://ledger.internal/cartd", "contradicts CARTD_LEDGER_URL"},
		{eu["etc/cartd.env"] + "CARTD_WEBHOOK_URL=https://shop.example/hook", "contradicts CARTD_WEBHOOK_URL"},
	} {
		mustWrite(t, filepath.Join(euEtc, "cartd.env"), test.settings)
		dir := t.TempDir()
		code, _, got := cartd(t, append([]string{"init", dir, "--no-checkout"}, args...)...)
		if code == 0 || !strings.Contains(got, test.want) || len(filesIn(t, dir)) > 0 {
			t.Errorf("got exit code %d and %q, want %q and no file", code, got, test.want)
		}
	}
}

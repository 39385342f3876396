package handbook

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// addRegion adds a region whose ledger is wrong at first. The page's checks must show that before the region starts.
func addRegion(t *testing.T, o *handbook.Operator) {
	eu := []string{"10.0.0.7", "10.0.0.8"}
	us := []string{"10.0.0.17", "10.0.0.18"}
	euURL := pgtest.New(t)
	usURL := pgtest.New(t)
	f := newFleet(t, o)
	section := o.Section("Add a region")

	prepare := func(flags string, hosts, others []string, database, ledger string) {
		settings, _, _ := strings.Cut(section.Block("CARTD_"), "postgres://")
		o.Set("SETTINGS", strings.Replace(settings, "nodes.us.example", others[0], 1)+"'"+ledger+"'")
		o.Start(fmt.Sprintf(`rm -rf cartd-setup
			cartd init %s --nodes %s --database-url '%s'
			cp products.csv cartd-setup/etc
			echo "$SETTINGS" >> cartd-setup/etc/cartd.env`, flags, strings.Join(hosts, ","), database)).Succeeds()
	}
	start := func(hosts []string) {
		for _, host := range hosts {
			harness.NoError(t, f.install(host, []string{"cartd-setup/etc/", "cartd-setup/" + host + "/"}))
			f.start(host)
		}
	}

	prepare("--region eu", eu, us, euURL, euURL)
	start(eu)
	o.Start("mv cartd-setup first").Succeeds()

	o.Set("NODES", f.address(eu[0]))
	section.Shows(section.Run("/dev/tcp"), "open")
	o.Set("NODES", f.address(us[0]))
	section.Shows(section.Run("/dev/tcp"), "Connection refused", "not reached")

	o.StandIn("rsync", func(args ...string) error {
		o.Start("cp -aT first/etc " + args[len(args)-1]).Succeeds()
		return nil
	})
	const second = "--region us --secrets-from first/etc"
	expected := []string{"CARTD_DATABASE_URL", "CARTD_REGION", "CARTD_JOIN", "CARTD_JOIN_WAN"}
	prepare(second, us, eu, usURL, usURL)
	wantDifferences(t, section, append(expected, "CARTD_LEDGER_URL"))
	prepare(second, us, eu, usURL, euURL)
	wantDifferences(t, section, expected)

	start(us)
	for _, host := range []string{eu[0], us[0]} {
		o.Set("CARTD_ADMIN", f.address(host)+":8081")
		harness.Await(t, "the status is ok", func() bool {
			_, code := section.Inline("cartd status --all").Wait()
			return code == 0
		})
	}
	o.Start("cp first/backend.env cartd-setup").Succeeds()
	f.sell(us[0], eu[0], 0)
}

// wantDifferences checks that the comparison of the regions' files shows exactly the given settings.
func wantDifferences(t *testing.T, section handbook.Section, want []string) {
	t.Helper()
	output := section.Start("diff").Exits(1)

	var got []string
	for _, line := range regexp.MustCompile(`(?m)^(?:>|Only in) ([^=\n]*)`).FindAllStringSubmatch(output, -1) {
		got = append(got, line[1])
	}
	if !slices.Equal(got, want) {
		t.Errorf("got differences in %v, want %v:\n%s", got, want, output)
	}
}

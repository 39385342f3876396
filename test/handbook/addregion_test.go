package handbook

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// addRegion adds a region to a running one, and edits no setting.
func addRegion(t *testing.T, o *handbook.Operator) {
	eu := []string{"10.0.0.7", "10.0.0.8", "10.0.0.9"}
	us := []string{"10.0.0.17", "10.0.0.18", "10.0.0.19"}
	f := newFleet(t, o)
	section := o.Section("Add a region")

	o.Set("CARTD_DATABASE_URL", pgtest.New(t))
	o.Start("cartd init --region eu --nodes " + strings.Join(eu, ",") + "; cp products.csv cartd-setup/etc").Succeeds()
	running := make(map[string]*handbook.Job)
	for _, host := range eu {
		harness.NoError(t, f.install(host, []string{"cartd-setup/etc/", "cartd-setup/" + host + "/"}))
		running[host] = f.start(host)
	}

	o.StandIn("rsync", func(args ...string) error {
		host, path, isUpload := strings.Cut(strings.TrimPrefix(args[len(args)-1], "root@"), ":")
		switch {
		case !isUpload:
			o.Start("cp -aT cartd-setup/etc " + args[len(args)-1]).Succeeds()
			return nil
		case path == "/etc/cartd/cartd.env":
			o.Start("mkdir -p upload; cp " + args[len(args)-2] + " upload/cartd.env").Succeeds()
			return f.install(host, []string{"upload/"})
		}
		return f.install(host, args[len(args)-3:len(args)-1])
	})
	o.StandIn("ssh", func(args ...string) error {
		if !slices.Equal(args[1:], enableUnit) {
			return fmt.Errorf("unexpected command %q", args)
		}
		f.start(strings.TrimPrefix(args[0], "root@"))
		return nil
	})

	o.Set("CARTD_DATABASE_URL", pgtest.New(t))
	section.Run("cartd init")
	section.Run("region-eu.env")
	for _, host := range eu {
		o.Start("kill $(cat " + filepath.Join(o.Host(host), "pid") + ")").Succeeds()
		running[host].Succeeds()
		f.start(host)
	}
	f.sell(eu[0], eu[1], 0)

	o.Set("NODES", f.address(eu[0]))
	section.Shows(section.Run("/dev/tcp"), "open")
	o.Set("NODES", f.address(us[0]))
	section.Shows(section.Run("/dev/tcp"), "Connection refused", "not reached")

	section.Run("systemctl enable")
	for _, host := range []string{eu[0], us[0]} {
		o.Set("CARTD_ADMIN", f.address(host)+":8081")
		harness.Await(t, "the status is ok", func() bool {
			status, code := section.Inline("cartd status --all").Wait()
			return code == 0 && strings.Contains(status, "reached") && !strings.Contains(status, "differs")
		})
	}
	f.sell(us[0], eu[0], 0)
}

// rehearseRegions moves the page's nodes to another loopback address, where their ports are free.
func rehearseRegions(t *testing.T, o *handbook.Operator) {
	host := newFleet(t, o).network + "1"
	shop := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(shop.Close)

	const moving = `cartd() {
		local arg moved=()
		for arg; do
			[[ $arg == http* ]] || arg=${arg//127.0.0.1/%s}
			moved+=("${arg/http:\/\/127.0.0.1:8000/%s}")
		done
		command cartd "${moved[@]}"
	}`
	profile := filepath.Join(t.TempDir(), "profile")
	harness.NoError(t, os.WriteFile(profile, fmt.Appendf(nil, moving, host, shop.URL), 0o600))
	o.Set("BASH_ENV", profile)
	o.Set("EU_DATABASE", pgtest.New(t))
	o.Set("US_DATABASE", pgtest.New(t))

	section := o.Section("Rehearse on one machine")
	nodes := section.Start("cartd init")
	var status string
	defer func() { t.Log(status) }()
	harness.Await(t, "four nodes that reach the other region", func() bool {
		if nodes.Ended() {
			t.Fatalf("the nodes have ended: %s", nodes.Output())
		}
		status, _ = section.Inline("cartd status --all --admin 127.0.0.1:8081,127.0.0.1:8181").Wait()
		return strings.Count(status, " yes ") == 4 && strings.Count(status, " reached ") == 2
	})

	eu, us := &harness.Process{T: t, API: "http://" + host + ":8080"}, &harness.Process{T: t, API: "http://" + host + ":8190"}
	created := harness.Expect(t, http.StatusCreated, eu, http.MethodPost, "/v1/carts", `{"currency":"EUR","line_items":[{"sku":"MUG"}]}`)
	harness.Await(t, "the cart is in us", func() bool {
		response, err := us.Call(http.MethodGet, harness.PurchaseOf(created).Path(), "", "Cart-Token", created.Cart.Token)
		return err == nil && response.Status == http.StatusOK
	})
}

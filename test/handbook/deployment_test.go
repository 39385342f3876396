package handbook

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func TestHandbookDeployment(t *testing.T) {
	followPage(t, readPage(t, "deployment.md", "platforms.md", "regions.md", "reference/deployment.md"),
		handbook.Scenario{Name: "settings", Run: checkSettings},
		handbook.Scenario{Name: "platform", Run: checkPlatformSettings},
		handbook.Scenario{Name: "add a region", Sections: []string{"Add a region"}, Run: addRegion},
		handbook.Scenario{Name: "rehearse regions", Sections: []string{"Rehearse on one machine"}, Run: rehearseRegions},
		handbook.Scenario{Name: "one node", Sections: []string{"A bare node"}, Run: deployOneNode})
}

// createsGroup is the option with which rsync creates the group cartd, which a fresh installation lacks.
const createsGroup = "systemd-sysusers && rsync"

// TestClusterTakesTenCommands counts the commands of the section, and those in a loop once for each node.
func TestClusterTakesTenCommands(t *testing.T) {
	_, section, _ := strings.Cut(testutil.ReadFile(t, "docs/cluster.md"), "\n## Start the nodes\n")
	section, _, _ = strings.Cut(section, "\n#")
	count, times := 0, 1
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		for line := range strings.Lines(strings.ReplaceAll(block[1], "\\\n", "")) {
			switch loop := regexp.MustCompile(`^for \w+ in ([\d. ]+); do\n`).FindStringSubmatch(line); {
			case loop != nil:
				times = len(strings.Fields(loop[1]))
			case line == "done\n":
				times = 1
			case strings.ContainsAny(strings.Replace(line, createsGroup, "", 1), ";&|(`"):
				t.Errorf("this line has several commands: %s", line)
			default:
				count += times
			}
		}
	}
	t.Log(count, "commands")
	if count == 0 || count > 10 {
		t.Errorf("got %d commands, want 1 to 10", count)
	}
}

// checkSettings runs cartd check with the page's example settings. It must not connect to the addresses in
// them.
func checkSettings(_ *testing.T, o *handbook.Operator) {
	o.Start("umask 077; cartd keygen > cluster.keys; cartd keygen > customer.key").Succeeds()
	for _, section := range []string{"The settings of a cluster", "The settings of several regions", "A second interface"} {
		for setting := range strings.FieldsSeq(o.Section(section).Block("CARTD_")) {
			name, value, _ := strings.Cut(setting, "=")
			o.Set(name, strings.TrimPrefix(value, "/etc/cartd/"))
		}
		o.Start("cartd check --offline").Succeeds()
	}
}

// checkPlatformSettings checks the variables of the platform page, with the secrets from the files that its table names.
func checkPlatformSettings(t *testing.T, o *handbook.Operator) {
	section := o.Section("Deploy the node")
	section.Inline("cartd init").Succeeds()
	secrets := regexp.MustCompile("\\| `(CARTD_\\w+)` \\| `(etc/.+)` \\|").FindAllStringSubmatch(testutil.ReadFile(t, "docs/platforms.md"), -1)
	if len(secrets) == 0 {
		t.Fatal("the page lists no secrets")
	}
	for _, row := range secrets {
		o.Set(row[1], o.Start("cat cartd-setup/"+row[2]).Succeeds())
	}
	for setting := range strings.FieldsSeq(section.Block("CARTD_")) {
		name, value, _ := strings.Cut(setting, "=")
		o.Set(name, value)
	}
	o.Set("PORT", "8000")
	o.Set("DATABASE_URL", "postgres://cartd@127.0.0.1/cartd")
	o.Start("cartd check --offline").Succeeds()
}

// fleet simulates machines that have the package. Each is a directory, which stands for its /etc/cartd, and a loopback
// address, which stands for its address on the page. Nodes use their default ports there.
type fleet struct {
	t       *testing.T
	o       *handbook.Operator
	network string // replaces "10.0.0."
	shop    string // replaces the shop's address, once the back end runs
}

func newFleet(t *testing.T, o *handbook.Operator) *fleet {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("needs several loopback addresses")
	}
	o.Start("cp " + testutil.Path("examples", "products.csv") + " .").Succeeds()
	return &fleet{t: t, o: o, network: fmt.Sprintf("127.%d.%d.", 1+rand.N(250), rand.N(250))}
}

func (f *fleet) address(host string) string { return strings.Replace(host, "10.0.0.", f.network, 1) }

// startBackEnd serves the shop's endpoints, unless they run already. It needs the secrets that cartd init writes.
func (f *fleet) startBackEnd() {
	if f.shop != "" {
		return
	}
	handler, _ := newBackEnd(f.t, f.o)
	server := httptest.NewServer(handler)
	f.t.Cleanup(server.Close)
	f.shop = server.URL
}

// install copies files, or the files in directories, to a machine.
func (f *fleet) install(host string, sources []string) error {
	f.startBackEnd()
	dir := f.o.Host(host)
	local := strings.NewReplacer("/etc/cartd", dir, "10.0.0.", f.network, "https://shop.example", f.shop)
	for _, source := range sources {
		if strings.HasSuffix(source, "/") {
			source += "*"
		}
		names, _ := filepath.Glob(filepath.Join(f.o.Dir, source))
		if len(names) == 0 {
			return fmt.Errorf("%s does not exist", source)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err := errors.Join(err, os.WriteFile(filepath.Join(dir, filepath.Base(name)), []byte(local.Replace(string(text))), 0o600)); err != nil {
				return err
			}
		}
	}
	return nil
}

// start does what the systemd unit does, and waits until the node is ready. Since all machines share one 127.0.0.1, it
// moves the listeners that would be there to the machine's address.
func (f *fleet) start(host string) *handbook.Job {
	script := fmt.Sprintf("set -a; cd %s; CARTD_DATA_DIR=data CARTD_BIND=%s CARTD_ADMIN_LISTEN=%[2]s:8081\n", f.o.Host(host), f.address(host))
	for _, m := range regexp.MustCompile(`(?m)^EnvironmentFile=(-?)/etc/cartd/(.+)`).FindAllStringSubmatch(testutil.ReadFile(f.t, "deploy/package/cartd.service"), -1) {
		script += fmt.Sprintf("[[ -n %q && ! -e %s ]] || . ./%[2]s\n", m[1], m[2])
	}
	node := f.o.Start("unset CARTD_DATABASE_URL; " + script + "cartd check --offline; echo $$ > pid; exec cartd serve")
	harness.Await(f.t, host+" is ready", func() bool {
		if node.Ended() {
			f.t.Fatalf("%s did not start: %s", host, node.Output())
		}
		response, err := f.node(host).Call(http.MethodGet, "/readyz", "")
		return err == nil && response.Status == http.StatusOK
	})
	return node
}

func (f *fleet) node(host string) *harness.Process {
	return &harness.Process{T: f.t, API: "http://" + f.address(host) + ":8080"}
}

// sell lets a shopper order at one machine, and the back end complete the checkout at another. The total must include
// the given shipping.
func (f *fleet) sell(shopperAt, backEndAt string, shipping int64) {
	t := f.t
	backEnd := "Bearer " + f.o.Start(`. cartd-setup/backend.env; printf %s "$CARTD_API_KEY"`).Succeeds()
	created := harness.Expect(t, http.StatusCreated, f.node(shopperAt), http.MethodPost, "/v1/carts", `{"currency":"EUR","line_items":[{"sku":"MUG","quantity":2}]}`)
	var cart struct {
		Token    string
		Subtotal struct{ Amount int }
	}
	if err := json.Unmarshal(created.Body, &cart); err != nil || cart.Subtotal.Amount != 2800 {
		t.Fatalf("want two mugs at the price of the products file, got %s", created.Body)
	}
	purchase := harness.PurchaseOf(created)
	total := harness.ExpectedTotal(2800 + shipping)
	opened := harness.Expect(t, http.StatusCreated, f.node(shopperAt), http.MethodPost, purchase.Path()+"/checkout", total, append(purchase.Opening, "Cart-Token", cart.Token)...)
	harness.Expect(t, http.StatusOK, f.node(backEndAt), http.MethodPost, harness.CompletionPath(opened.Cart.ID), "{}", "Authorization", backEnd)
}

var enableUnit = []string{"systemctl", "enable", "--now", "cartd"}

func deployOneNode(t *testing.T, o *handbook.Operator) {
	const host = "10.0.0.7"
	f := newFleet(t, o)
	hasGroup := false
	o.StandIn("sudo", func(args ...string) error {
		switch {
		case args[0] == "systemd-sysusers":
			hasGroup = true
		case slices.Equal(args, enableUnit):
			f.start(host)
		case !hasGroup:
			return errors.New("unknown group: cartd")
		default:
			return f.install(host, args[slices.Index(args, "/etc/cartd")+1:])
		}
		return nil
	})
	o.Section("A bare node").Run("cartd init")
	f.sell(host, host, 0)
}

func deployCluster(t *testing.T, o *handbook.Operator) {
	f := newFleet(t, o)
	o.Set("CARTD_DATABASE_URL", pgtest.New(t))
	o.StandIn("rsync", func(args ...string) error {
		if !strings.Contains(strings.Join(args, " "), createsGroup) {
			return errors.New("unknown group: cartd")
		}
		paths := args[len(args)-3:]
		host := strings.TrimSuffix(strings.TrimPrefix(paths[len(paths)-1], "root@"), ":/etc/cartd")
		return f.install(host, paths[:len(paths)-1])
	})
	var status string
	o.StandIn("ssh", func(args ...string) error {
		host := strings.TrimPrefix(args[0], "root@")
		if slices.Equal(args[1:], enableUnit) {
			f.start(host)
			return nil
		}
		var code int
		status, code = o.Start("CARTD_ADMIN=" + f.address(host) + ":8081 " + strings.Join(args[1:], " ")).Wait()
		if code != 0 {
			return fmt.Errorf("exit code %d", code)
		}
		return nil
	})
	section := o.Section("Start the nodes")
	section.Run("cartd init")
	f.sell("10.0.0.8", "10.0.0.9", harness.ShopShipping)
	defer func() { t.Log(status) }()
	harness.Await(t, "the status is ok and has three nodes", func() bool {
		_, code := section.Start("cartd status").Wait()
		return code == 0 && strings.Count(status, " active ") == 3
	})
}

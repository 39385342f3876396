//go:build release

// Package machine follows the guides on Debian with systemd and Docker, in a virtual machine, and cuts its power.
package machine

import (
	"flag"
	"regexp"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/released"
)

var (
	dist     = flag.String("machine.dist", "", "the output of make dist, with the version of docs/install.md")
	unsynced = flag.String("machine.unsynced", "", "cut the power of a build that does not sync its `carts` or its ledger; the test must fail")
)

func TestMachine(t *testing.T) {
	if *dist == "" {
		t.Skip("run make machine-check")
	}
	f := prepareFiles(t)
	scenario := func(name, ram string, run func(*machine)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(newMachine(t, f, ram))
		})
	}
	scenario("power", "512M", cutPowerRepeatedly)
	scenario("guide", "512M", followGuide)
	scenario("upgrade", "512M", upgrade)
	scenario("image", "1536M", runImage)
}

var promisedOutput = regexp.MustCompile(`(?m)^# answers with (.*)`)

// follow runs the command block of a guide's section that contains part. edits are pairs of old and new text.
func (m *machine) follow(page, section, part string, edits ...string) {
	m.t.Helper()
	m.t.Logf("%s: %s", page, section)
	script := handbook.Read(m.t, testutil.Path("docs", page)).Command(m.t, section, part)
	var phrases []string
	for _, match := range promisedOutput.FindAllStringSubmatch(script, -1) {
		phrases = append(phrases, match[1])
	}
	m.run(strings.NewReplacer(edits...).Replace(script), phrases...)
}

func (m *machine) installPackage() {
	m.follow("install.md", "Debian and RPM packages", "dpkg", "sudo rpm", "# sudo rpm")
}

// serveHTTPS starts the back end and the proxy. Caddy's own authority stands in for Let's Encrypt.
func (m *machine) serveHTTPS() {
	m.await("sudo sh -c 'cat /var/lib/caddy/.local/share/caddy/pki/authorities/local/root.crt > /etc/ssl/certs/ca-certificates.crt'")
	m.run("sudo systemctl enable --now shop")
	m.follow("one-server.md", "With Caddy", "Caddyfile")
	m.awaitShop()
}

func (m *machine) awaitShop() {
	m.t.Helper()
	m.await("curl -fsS https://carts.shop.example/readyz && curl -sS 127.0.0.1:4000")
}

func (m *machine) openShop() {
	m.follow("one-server.md", "Start the node", "cartd init")
	m.serveHTTPS()
}

// buy makes the guide's test purchase, and returns the checkout that the back end has received.
func (m *machine) buy() (id string) {
	m.run("rm -f orders")
	m.follow("one-server.md", "Make a test purchase", "cartd status")
	m.await("test -s orders")
	return strings.TrimSpace(m.run("head -n 1 orders"))
}

// asAda starts a script in which the function ada sends a request as a customer.
const asAda = `set -a; . cartd-setup/backend.env
token=$(cartd token --sub ada)
ada() { curl -fsS -H "Authorization: Bearer $token" "$CARTD_URL/v1$@"; }
`

// addMug adds a mug to a customer's cart, which must then have the given subtotal.
func (m *machine) addMug(subtotal string) {
	m.t.Helper()
	m.run(asAda+`ada "/carts/$(ada '/me/cart?currency=EUR' | jq -r .id)/line-items" --json '{"sku":"MUG"}'`, `"subtotal":{"amount":`+subtotal+",")
}

func (m *machine) wantOrder(id string) {
	m.t.Helper()
	m.run(`. cartd-setup/backend.env; curl -fsS -H "Authorization: Bearer $CARTD_API_KEY" $CARTD_URL/v1/checkouts/`+id, `"state":"completed"`)
}

func (m *machine) wantNoHeartbeat(cause string) {
	m.t.Helper()
	m.run(`rm -f heartbeats
		sudo systemctl reset-failed cartd-heartbeat || true
		if sudo systemctl start cartd-heartbeat; then exit 1; fi
		test ! -e heartbeats
		sudo journalctl --sync
		sudo journalctl --unit cartd-heartbeat --invocation 0 --output cat`, cause)
}

func followGuide(m *machine) {
	m.installPackage()
	m.follow("install.md", "Under systemd", "systemctl")
	m.run("sudo systemctl stop cartd; sudo journalctl --unit cartd", "lowered the default of --memory to fit the machine")
	m.openShop()
	m.follow("one-server.md", "Connect your back end", "cartd check", "cartd check", "cartd check --quote-timeout 10s")
	order := m.buy()
	m.addMug("1400")
	m.follow("one-server.md", "Back up", "systemctl")
	m.follow("one-server.md", "Hear of problems", "heartbeat.env", "$HEARTBEAT_URL", "https://shop.example/heartbeat")
	m.run("test -s heartbeats")

	surviveSecondDay(m)

	m.follow("one-server.md", "Back up", "sudo tar")
	saved := m.run("tar -c cartd-setup cartd-backup.tar.gz | base64")
	m.cutPower()
	m = newMachine(m.t, m.files, m.ram)
	m.installPackage()
	m.run("base64 -d <<END | tar -x\n" + saved + "END")
	m.follow("one-server.md", "Restore on an empty machine", "cartd restore")
	m.serveHTTPS()
	m.wantOrder(order)
	m.addMug("4200")
	emptyDataDirectory(m, m.buy())
}

// emptyDataDirectory checks that the node stays down, and that it does not deny the lost order if someone starts it anyway.
func emptyDataDirectory(m *machine, order string) {
	m.t.Log("the data directory is emptied")
	m.run("sudo find /var/lib/cartd/ -mindepth 1 -delete")
	m.await("[[ $(systemctl show cartd --value --property ExecMainStatus) == 5 ]]")

	// A unit that is going to restart is activating instead.
	m.await("systemctl is-failed cartd")
	m.run("systemctl show cartd --property NRestarts --property Result", "NRestarts=0", "Result=exit-code")

	m.run("sudo systemctl start cartd")
	m.await(`{ cartd status || true; } | grep 'emptied, replaced or rolled back'`)
	m.run(`. cartd-setup/backend.env; curl -sS -H "Authorization: Bearer $CARTD_API_KEY" $CARTD_URL/v1/checkouts/`+order, `"status":503`)
}

func surviveSecondDay(m *machine) {
	m.t.Log("a reboot, with an unreadable products file and a backup that is due")
	m.run(`sudo chmod 600 /etc/cartd/products.csv
		sudo find /var/lib/cartd-backups -type f -delete
		sudo touch -d '2 days ago' /var/lib/systemd/timers/stamp-cartd-backup.timer`)
	_, _ = m.try("sudo systemctl start --no-block reboot.target") // the connection may end first
	m.bootAgain()
	m.await("sudo ls /var/lib/cartd-backups | grep cartd- && [[ $(systemctl is-active cartd-backup) == inactive ]]")
	m.run("systemctl is-active cartd-heartbeat.timer; sudo systemctl stop cartd-heartbeat.timer cartd-heartbeat")
	m.addMug("2800")
	m.wantNoHeartbeat("started with the last accepted products")
	m.run("sudo chmod 640 /etc/cartd/products.csv")
	m.await("cartd status")

	m.t.Log("a full disk, and a failed backup")
	m.run("fallocate --length 4G filler || true; cat /dev/zero >> filler || true; sudo fallocate --length 16M /filler")
	m.wantNoHeartbeat("no space left on device")
	m.run("if sudo systemctl start cartd-backup; then exit 1; fi; sudo rm filler /filler")
	m.await("cartd status")
	m.wantNoHeartbeat("the last backup failed")
	m.run("sudo systemctl start cartd-backup; sudo systemctl start cartd-heartbeat; test -s heartbeats")
}

func upgrade(m *machine) {
	const runningVersion = "cartd status --json | jq -r .version"
	m.run("sudo dpkg -i previous.deb")
	m.openShop()
	before := m.run(runningVersion, released.Latest().Version)
	order := m.buy()
	m.addMug("1400")

	m.installPackage() // a question would fail it, because it has no input
	m.run("sudo cmp cartd-setup/etc/cartd.env /etc/cartd/cartd.env; sudo systemctl daemon-reload; sudo systemctl restart cartd")
	if m.run(runningVersion) == before {
		m.t.Errorf("the node still runs %s", before)
	}
	m.wantOrder(order)
	m.addMug("2800")
	m.buy()
}

func runImage(m *machine) {
	m.run("sudo systemctl start docker")
	m.follow("install.md", "The image", "docker run", "docker run", "docker run --read-only")
	m.run(`image=$(docker inspect --format '{{.Image}}' cartd)
		cart=$(curl -fsS localhost:8080/v1/carts --json '{"currency":"EUR","line_items":[{"sku":"MUG","quantity":3}]}')
		replace_container() {
			docker stop cartd
			[[ $(docker inspect --format '{{.HostConfig.ReadonlyRootfs}} {{.State.ExitCode}}' cartd) == 'true 0' ]]
			docker rm cartd
			docker run --detach --name cartd --read-only --publish 127.0.0.1:8080:8080 --volume "$1:/data" "$image"
			curl -fs --retry 8 --retry-all-errors "localhost:8080/v1/carts/$(jq -r .id <<<"$cart")" -H "Cart-Token: $(jq -r .token <<<"$cart")" |
				jq -e '.total_quantity == 3'
		}
		replace_container cartd
		docker exec cartd cartd backup /data/backup.db
		docker run --rm --read-only --volume cartd:/old:ro --volume restored:/data "$image" restore /old/backup.db
		replace_container restored
		docker exec cartd cartd status`, "using the data directory")
}

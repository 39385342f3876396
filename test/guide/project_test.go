//go:build release && unix

package guide

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// A project is the folder and the shell of a reader who follows the pages.
type project struct {
	t         *testing.T
	dir       string
	bin       string // comes first on the PATH
	url       string // of the shop
	framework framework
	node      *harness.Process
	blocks    []block // those that have not been followed yet, with this project's addresses and secrets

	commands io.Writer
	results  *os.File // the shell writes a line for each block: "ok", or the command that failed
}

// newProject starts a shell in an empty folder, to follow blocks in order.
func newProject(t *testing.T, f framework, blocks []block) *project {
	t.Helper()
	shop, node := harness.FreeAddress(t), harness.FreeAddress(t)
	p := &project{
		t: t, dir: filepath.Join(t.TempDir(), "shop"), bin: t.TempDir(), url: "http://" + shop, framework: f,
		node: &harness.Process{T: t, API: "http://" + node},
	}
	harness.NoError(t, os.Mkdir(p.dir, 0o700))
	values := strings.NewReplacer(
		"127.0.0.1:8000", shop, "127.0.0.1 -p 8000", strings.Replace(shop, ":", " -p ", 1), "127.0.0.1:8080", node,
		"sk_test_…", stripeKey, "whsec_…", stripeWebhookSecret,
	)
	for _, b := range blocks {
		p.blocks = append(p.blocks, block{b.file, values.Replace(b.text)})
	}

	cartd, _ := harness.Build(t)
	harness.NoError(t, os.Symlink(cartd, filepath.Join(p.bin, "cartd")))
	// The longer timeouts are for a machine that other tests are loading.
	p.startShell("PATH="+p.bin+string(os.PathListSeparator)+os.Getenv("PATH"), "CARTD_ADMIN_LISTEN=127.0.0.1:0",
		"CARTD_QUOTE_TIMEOUT=10s", "CARTD_LEDGER_TIMEOUT=10s", "CARTD_RATE_LIMIT=0")
	return p
}

func (p *project) startShell(env ...string) {
	t := p.t
	t.Helper()
	results, resultsWriter, err := os.Pipe()
	harness.NoError(t, err)
	log, err := os.Create(filepath.Join(p.dir, "shell.log"))
	harness.NoError(t, err)
	defer log.Close()
	defer resultsWriter.Close()

	shell := exec.Command("bash")
	shell.Dir, shell.Env = p.dir, append(harness.Environment(), env...)
	shell.Stdout, shell.Stderr, shell.ExtraFiles = log, log, []*os.File{resultsWriter}
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p.results = results
	p.commands, err = shell.StdinPipe()
	harness.NoError(t, err)
	harness.NoError(t, shell.Start())
	t.Cleanup(func() {
		harness.NoError(t, syscall.Kill(-shell.Process.Pid, syscall.SIGKILL))
		_ = shell.Wait() // it reports the signal
		harness.NoError(t, results.Close())
		if t.Failed() {
			p.printLogs()
		}
	})
	_, err = fmt.Fprintln(p.commands, `trap 'echo "failed: $BASH_COMMAND" >&3' ERR`)
	harness.NoError(t, err)
}

func (p *project) printLogs() {
	for _, name := range []string{"shell.log", "django.log", "rails.log", "shop.log", "warehouse.log", "cartd.log"} {
		text, _ := os.ReadFile(filepath.Join(p.dir, name)) // it may not have been written yet
		p.t.Logf("%s:\n%s", name, text)
	}
}

// run runs commands in the shell, and requires each to succeed.
func (p *project) run(commands string) {
	p.t.Helper()
	_, err := fmt.Fprintf(p.commands, "{\n%s\n} </dev/null; echo ok >&3\n", commands)
	harness.NoError(p.t, err)
	harness.NoError(p.t, p.results.SetReadDeadline(time.Now().Add(3*time.Minute)))
	result, err := bufio.NewReader(p.results).ReadString('\n')
	if result != "ok\n" {
		p.t.Fatalf("got %q and error %v from:\n%s", result, err, commands)
	}
}

// decodeOutput runs a command that prints JSON.
func (p *project) decodeOutput(command string, v any) {
	p.t.Helper()
	p.run(command + " > output.json")
	harness.NoError(p.t, json.Unmarshal([]byte(p.read("output.json")), v))
}

func (p *project) write(name, text string) {
	p.t.Helper()
	harness.NoError(p.t, os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600))
}

func (p *project) read(name string) string {
	p.t.Helper()
	text, err := os.ReadFile(filepath.Join(p.dir, name))
	harness.NoError(p.t, err)
	return string(text)
}

// followThrough follows the next blocks, up to and including the one that contains text.
func (p *project) followThrough(text string) {
	p.t.Helper()
	var last block
	for !strings.Contains(last.text, text) {
		if len(p.blocks) == 0 {
			p.t.Fatalf("no further block contains %q", text)
		}
		last, p.blocks = p.blocks[0], p.blocks[1:]
		if last.file == "" {
			p.run(last.text)
		} else {
			p.write(last.file, last.text)
		}
	}
}

// wantAllFollowed requires that no block is left.
func (p *project) wantAllFollowed() {
	p.t.Helper()
	if len(p.blocks) > 0 {
		p.t.Errorf("no test follows these blocks: %v", p.blocks)
	}
}

// stop follows the next blocks until Django has stopped.
func (p *project) stop() {
	p.t.Helper()
	p.followThrough("kill $django_pid")
	harness.Await(p.t, "Django has stopped", func() bool { return !responds(p.url) })
}

// start follows the next blocks until both servers run.
func (p *project) start() {
	p.t.Helper()
	p.followThrough(p.framework.serverCommand())
	p.awaitServers()
}

func (p *project) awaitServers() {
	p.t.Helper()
	for _, url := range []string{p.url, p.node.API + "/readyz"} {
		harness.Await(p.t, url+" responds", func() bool { return responds(url) })
	}
}

func responds(url string) bool {
	response, err := http.Get(url)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// secret returns a variable of backend.env.
func (p *project) secret(name string) string {
	return regexp.MustCompile(`(?m)^` + name + `=(.*)`).FindStringSubmatch(p.read("cartd-setup/backend.env"))[1]
}

// orders returns the details of the orders that the webhook has delivered, by their number.
func (p *project) orders() map[string]client.Checkout {
	p.t.Helper()
	orders := make(map[string]client.Checkout)
	for _, row := range p.framework.orderRows(p) {
		if row.Details != nil {
			orders[row.ID.String()] = *row.Details
		}
	}
	return orders
}

// awaitOrder waits until the shop has the order of a checkout, under the number that the checkout was completed with.
func (p *project) awaitOrder(id string) (order client.Checkout) {
	p.t.Helper()
	harness.Eventually(p.t, func() error {
		for number, details := range p.orders() {
			if details.ID == id && details.OrderID != nil && *details.OrderID == number {
				order = details
				return nil
			}
		}
		return fmt.Errorf("no order has the checkout %s and its number", id)
	})
	return order
}

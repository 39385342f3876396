//go:build e2e

package rolling

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"cartd/gossip"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestRollingRestart restarts three nodes one by one, while real or synthetic invoices are replayed across all of them.
// No request may fail, not even with a refused connection, and every cart must match the files. A second workload
// checks that concurrent writes to shared carts are not lost.
func TestRollingRestart(t *testing.T) {
	harness.Build(t)
	cert, key := filetest.WriteCertificate(t, t.TempDir(), "one")
	for name, args := range map[string][]string{"HTTP": nil, "HTTPS": {"--tls-cert", cert, "--tls-key", key}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRolling(t, args...)
			if args != nil {
				r.certificate = cert
			}
			files := harness.Days(t) // replayed repeatedly during the restarts
			replays := harness.Repeat(func() bool { return r.replay(files) })
			verifications := harness.Repeat(r.verify)
			for i := range r.nodes {
				r.restart(i)
			}
			t.Logf("replayed %d times, verified %d times", replays(), verifications())
		})
	}
}

// TestRestartsDuringAnOutage acknowledges writes during a database outage, and then stops or kills each node in turn.
// Each replacement becomes ready before the next node goes down. No write may be missing when the database returns.
func TestRestartsDuringAnOutage(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	for _, test := range []struct {
		name    string
		restart func(*rolling, int)
	}{{"stopped", (*rolling).restart}, {"killed", (*rolling).replace}} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			r := newRolling(t)
			units := make(map[string]int64)
			for i := range 60 {
				units[r.nodes[i%3].Create(1)] = 1
			}
			harness.Await(t, "all carts are saved", func() bool {
				for _, n := range r.nodes {
					if n.Status().Carts.Unsaved > 0 {
						return false
					}
				}
				return true
			})
			r.database.Kill(t)
			harness.Await(t, "all nodes notice the outage", func() bool {
				for _, n := range r.nodes {
					if n.Status().Store.Reachable {
						return false
					}
				}
				return true
			})
			i := 0
			for path := range units {
				i++
				if i <= 20 { // after the restarts, only the database has the base of these deltas
					r.add(i%3, path)
					units[path]++
				}
			}
			for i := range 20 {
				units[r.nodes[i%3].Create(1)] = 1
			}
			for i := range r.nodes {
				test.restart(r, i)
			}
			path := r.nodes[0].Create(1) // only restarted nodes are left
			r.add(1, path)
			units[path] = 2
			r.database.Restart(t)
			for i := range r.nodes {
				for path, want := range units {
					harness.Await(t, "the node shows all acknowledged writes", func() bool {
						a := r.nodes[i].Must("GET", path, "")
						return a.Status == http.StatusOK && a.Cart.TotalQuantity == want
					})
				}
			}
			for i := range r.nodes {
				r.stop(i)
			}
			fresh := harness.StartOn(t, "--database-url", r.database.URL)
			for path, want := range units {
				if a := fresh.Must("GET", path, ""); a.Status != http.StatusOK || a.Cart.TotalQuantity != want {
					t.Errorf("from the database: got %d %s, want %d units", a.Status, a.Body, want)
				}
			}
		})
	}
}

// add adds one unit to a cart at node i.
func (r *rolling) add(i int, path string) {
	r.t.Helper()
	if a := r.nodes[i].Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`); a.Status != http.StatusOK {
		r.t.Fatalf("add: %d %s", a.Status, a.Body)
	}
}

// rolling is a region of three nodes on one database. Each node keeps its addresses across restarts.
type rolling struct {
	t           *testing.T
	database    *pgtest.Server
	args        [][]string
	apis        []string
	nodes       []*harness.Process
	certificate string // path of the certificate that clients trust; empty without TLS
}

func newRolling(t *testing.T, args ...string) *rolling {
	r := &rolling{t: t, database: pgtest.Start(t)}
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(gossip.GenerateKey().Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	const size = 3
	var gossipAt []string
	for range size {
		gossipAt = append(gossipAt, harness.FreeAddress(t))
	}
	for i := range size {
		r.args = append(r.args, append([]string{
			"serve", "--dev", "--database-url", r.database.URL, "--cluster-key-file", key, "--join", strings.Join(gossipAt, ","),
			"--listen", harness.FreeAddress(t), "--admin-listen", harness.FreeAddress(t), "--gossip-listen", gossipAt[i], "--link-listen", harness.FreeAddress(t),
		}, args...))
		r.nodes = append(r.nodes, r.launch(i))
		r.apis = append(r.apis, r.nodes[i].API)
	}
	for _, n := range r.nodes {
		harness.Await(t, "all nodes are ready", func() bool { return n.ReadyStatus() == http.StatusOK })
	}
	return r
}

func (r *rolling) launch(i int) *harness.Process {
	r.t.Helper()
	cartd, _ := harness.Build(r.t)
	p := harness.LaunchCommand(r.t, exec.Command(cartd, r.args[i]...))
	if p.API == "" {
		r.t.Fatalf("cartd did not start:\n%s", p.Output())
	}
	return p
}

// verify runs "cartload verify" for five seconds against the ready nodes, and reports whether it passed.
func (r *rolling) verify() bool {
	_, err := r.load("verify", "--duration", "5s", "--clients", "4", "--rest", "10ms")
	return err == nil
}

// load runs a cartload command against the ready nodes. If the command fails, load also fails the test.
func (r *rolling) load(command string, args ...string) (out []byte, err error) {
	_, cartload := harness.Build(r.t)
	cmd := exec.CommandContext(r.t.Context(), cartload, append([]string{command, "--follow-ready", "--target", strings.Join(r.apis, ",")}, args...)...)
	cmd.Env = append(os.Environ(), "SSL_CERT_FILE="+r.certificate)
	out, err = cmd.CombinedOutput()
	if err != nil {
		r.t.Errorf("cartload: %v\n%s", err, out)
	}
	return out, err
}

// replay replays files against the ready nodes, and reports whether that succeeded without retries or mismatches.
func (r *rolling) replay(files []string) bool {
	resultFile := filepath.Join(r.t.TempDir(), "result.json")
	out, err := r.load("replay", append([]string{"--concurrency", "1", "--json", resultFile}, files...)...)
	if err != nil {
		return false
	}
	var result struct {
		Replay struct {
			Retries    map[string]int
			Mismatches int
			Operations int
		}
	}
	content, err := os.ReadFile(resultFile)
	if err == nil {
		err = json.Unmarshal(content, &result)
	}
	if replay := result.Replay; err != nil || len(replay.Retries) > 0 || replay.Mismatches > 0 || replay.Operations == 0 {
		r.t.Errorf("%v %+v\n%s", err, replay, out)
		return false
	}
	return true
}

// restart stops node i gracefully, starts it again and waits until it is ready.
func (r *rolling) restart(i int) {
	r.t.Helper()
	r.stop(i)
	r.start(i)
}

// replace kills node i, starts it again and waits until it is ready.
func (r *rolling) replace(i int) {
	r.t.Helper()
	r.nodes[i].Kill()
	r.start(i)
}

// stop stops node i gracefully and requires exit code 0.
func (r *rolling) stop(i int) {
	r.t.Helper()
	if code := r.nodes[i].Terminate(); code != 0 {
		r.t.Errorf("exit code %d:\n%s", code, r.nodes[i].Output())
	}
}

func (r *rolling) start(i int) {
	r.t.Helper()
	r.nodes[i] = r.launch(i)
	harness.Await(r.t, "the node is ready", func() bool { return r.nodes[i].ReadyStatus() == http.StatusOK })
}

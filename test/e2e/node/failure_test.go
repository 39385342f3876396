//go:build e2e

package node

import (
	"bufio"
	"database/sql"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	_ "modernc.org/sqlite"

	"cartd/cart/rules"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// TestFailedFsync checks that a failed fsync, which may have dropped data, makes the process exit with an explanation.
// Nothing may be acknowledged after the failure, and earlier acknowledged writes must survive the restart.
func TestFailedFsync(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := harness.Start(t, dir)
	before := p.Create(3)
	injectFault(p, "fsync,fdatasync", "error=EIO")

	a, err := p.Call("POST", before+"/line-items", `{"sku":"TEE-RED","quantity":1}`)
	if err == nil && (a.Status != http.StatusServiceUnavailable || a.Problem.Type != "/problems/not-durable") {
		t.Errorf("write with a failed fsync: got %d %s, want 503 not-durable", a.Status, a.Body)
	}
	if code := p.ExitCode(); code != 1 {
		t.Errorf("got exit code %d, want 1", code)
	}
	if out := p.Output(); !strings.Contains(out, "cartd: the store failed") {
		t.Errorf("the log does not explain the exit:\n%s", out)
	}

	p = harness.Start(t, dir)
	if a := p.Must("GET", before, ""); a.Status != http.StatusOK || a.Cart.TotalQuantity < 3 {
		t.Errorf("after the restart: got %d %s, want at least 3 units", a.Status, a.Body)
	}
}

// TestExhaustedQuota checks that an exhausted disk quota fails only writes, like a full disk, and that writes resume
// when space is available.
func TestExhaustedQuota(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := harness.Start(t, dir)
	before := p.Create(3)
	restore := injectFault(p, "pwrite64", "error=EDQUOT")
	if a := p.Must("POST", before+"/line-items", `{"sku":"TEE-RED","quantity":1}`, "Idempotency-Key", "more"); a.Status != http.StatusServiceUnavailable || a.Problem.Type != "/problems/not-durable" {
		t.Errorf("write over the quota: got %d %s, want 503 not-durable", a.Status, a.Body)
	}
	harness.Await(t, "the node is not ready", func() bool { return p.ReadyStatus() == http.StatusServiceUnavailable })
	if a := p.Must("GET", before, ""); a.Status != http.StatusOK || a.Cart.TotalQuantity != 3 {
		t.Errorf("read: got %d %s, want 3 units", a.Status, a.Body)
	}

	restore()
	harness.Await(t, "the node is ready again", func() bool { return p.ReadyStatus() == http.StatusOK })
	if a := p.Must("POST", before+"/line-items", `{"sku":"TEE-RED","quantity":1}`, "Idempotency-Key", "more"); a.Status != http.StatusOK || a.Cart.TotalQuantity != 4 {
		t.Errorf("retry: got %d %s, want 4 units", a.Status, a.Body)
	}
	if code := p.Terminate(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, p.Output())
	}
}

// injectFault uses strace to inject fault into the given system calls of p, until restore is called. It skips the test
// if strace cannot attach.
func injectFault(p *harness.Process, calls, fault string) (restore func()) {
	t := p.T
	t.Helper()
	strace := testutil.Tool(t, "strace")
	inject := exec.Command(strace, "-f", "-p", strconv.Itoa(p.Cmd.Process.Pid), "-e", "trace="+calls, "-e", "inject="+calls+":"+fault)
	stderr, err := inject.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := inject.Start(); err != nil {
		t.Fatal(err)
	}
	attached := make(chan struct{})
	ended := make(chan struct{})
	var output strings.Builder
	go func() {
		defer close(ended)
		lines := bufio.NewScanner(stderr)
		for first := true; lines.Scan(); first = false {
			if first && strings.Contains(lines.Text(), "attached") {
				close(attached)
			}
			output.WriteString(lines.Text() + "\n")
		}
	}()
	restore = sync.OnceFunc(func() {
		_ = inject.Process.Signal(syscall.SIGTERM) // strace detaches; an error means that it has already exited
		<-ended
		_ = inject.Wait()
	})
	t.Cleanup(restore)
	select {
	case <-attached:
	case <-ended:
		t.Skipf("strace cannot attach here: %s", output.String())
	}
	return restore
}

// TestFullDisk checks that a full disk fails only writes. Reads must continue, acknowledged writes must survive, and
// writes must resume by themselves when space is available.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=2m"); err != nil {
		t.Skipf("cannot mount a tmpfs: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Errorf("unmount: %v", err)
		}
	})
	// The filler leaves a little free space. Removing it frees enough for snapshots beside the journal.
	filler := filepath.Join(dir, "filler")
	if err := os.WriteFile(filler, make([]byte, 3<<19), 0o600); err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(dir, "data")
	p := harness.Start(t, data)

	note := strings.Repeat("x", 1500)
	quantities := make(map[string]int64)
	var rejected harness.Response
	var rejectedPath string
	for i := 0; rejected.Status == 0; i++ {
		if i == 5000 {
			t.Fatal("5000 carts did not fill a 2 MB disk")
		}
		a := p.Must("POST", "/v1/carts", `{"currency":"EUR","line_items":[{"sku":"TEE-RED","quantity":2}]}`)
		if a.Status != http.StatusCreated {
			rejected = a
			break
		}
		path := "/v1/carts/" + a.Cart.ID
		quantities[path] = 2
		a = p.Must("PATCH", path, fmt.Sprintf(`{"note":%q}`, note), "Idempotency-Key", "note")
		if a.Status != http.StatusOK {
			rejected, rejectedPath = a, path
		}
	}
	if rejected.Status != http.StatusServiceUnavailable || rejected.Problem.Type != "/problems/not-durable" || rejected.Header.Get("Retry-After") == "" {
		t.Errorf("write on a full disk: got %d %s, want 503 not-durable with Retry-After", rejected.Status, rejected.Body)
	}
	harness.Await(t, "the node is not ready", func() bool { return p.ReadyStatus() == http.StatusServiceUnavailable })
	for path, quantity := range quantities {
		if a := p.Must("GET", path, ""); a.Status != http.StatusOK || a.Cart.TotalQuantity != quantity {
			t.Fatalf("read on a full disk: got %d %s", a.Status, a.Body)
		}
	}

	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	harness.Await(t, "the node is ready again", func() bool { return p.ReadyStatus() == http.StatusOK })
	if rejectedPath != "" {
		if a := p.Must("PATCH", rejectedPath, fmt.Sprintf(`{"note":%q}`, note), "Idempotency-Key", "note"); a.Status != http.StatusOK || a.Header.Get("Idempotent-Replayed") != "true" {
			t.Errorf("retry of the rejected write: got %d with Idempotent-Replayed %q, want 200 and true", a.Status, a.Header.Get("Idempotent-Replayed"))
		}
	}
	quantities[p.Create(5)] = 5
	if code := p.Terminate(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, p.Output())
	}

	p = harness.Start(t, data)
	for path, quantity := range quantities {
		if a := p.Must("GET", path, ""); a.Status != http.StatusOK || a.Cart.TotalQuantity != quantity {
			t.Fatalf("after the restart a read got %d %s", a.Status, a.Body)
		}
	}
	p.Kill()
}

// TestDamagedSnapshot checks that all requests for a cart with a damaged row are rejected, and that other carts are
// unaffected.
func TestDamagedSnapshot(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := harness.Start(t, dir)
	damaged, intact := p.Create(3), p.Create(4)
	if code := p.Terminate(); code != 0 {
		t.Fatalf("exit code %d:\n%s", code, p.Output())
	}

	db, err := sql.Open("sqlite", filepath.Join(dir, "cartd.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	id, err := rules.ParseID(filepath.Base(damaged))
	if err != nil {
		t.Fatal(err)
	}
	var state []byte
	if err := db.QueryRow(`SELECT state FROM carts WHERE id = ?`, id[:]).Scan(&state); err != nil {
		t.Fatalf("the cart has no snapshot after a clean stop: %v", err)
	}
	state[len(state)/2] ^= 0x10
	if _, err := db.Exec(`UPDATE carts SET state = ? WHERE id = ?`, state, id[:]); err != nil {
		t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}

	p = harness.Start(t, dir)
	for _, request := range [][3]string{{"GET", damaged, ""}, {"POST", damaged + "/line-items", `{"sku":"X"}`}, {"DELETE", damaged, ""}} {
		a := p.Must(request[0], request[1], request[2])
		if a.Status != http.StatusServiceUnavailable || a.Problem.Type != "/problems/cart-unavailable" || a.Header.Get("Retry-After") == "" {
			t.Errorf("%s of the damaged cart: got %d %s, want 503 cart-unavailable", request[0], a.Status, a.Body)
		}
	}
	if a := p.Must("GET", intact, ""); a.Status != http.StatusOK || a.Cart.TotalQuantity != 4 {
		t.Errorf("intact cart: got %d %s, want 4 units", a.Status, a.Body)
	}
	if !strings.Contains(p.Output(), "damaged") {
		t.Errorf("the damage is not in the logs:\n%s", p.Output())
	}
}

// TestStopUnderLoad checks that a node that is stopped during writes exits with code 0 and loses no acknowledged write.
func TestStopUnderLoad(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := harness.Start(t, dir)
	const clients = 8
	type tally struct {
		path  string
		acked int64
	}
	results := make(chan tally, clients)
	started := make(chan struct{}, clients)
	for range clients {
		l := tally{path: p.Create(1), acked: 1}
		go func() {
			defer func() { results <- l }()
			for i := 0; ; i++ {
				a, err := p.Call("POST", l.path+"/line-items", `{"sku":"TEE-RED"}`)
				if err != nil || a.Status != http.StatusOK {
					return
				}
				l.acked++
				if i == 20 {
					started <- struct{}{}
				}
			}
		}()
	}
	for range clients {
		<-started
	}
	if code := p.Terminate(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, p.Output())
	}
	p2 := harness.Start(t, dir)
	for range clients {
		l := <-results
		// One unacknowledged write may have been applied, if its response was lost with the connection.
		if a := p2.Must("GET", l.path, ""); a.Cart.TotalQuantity < l.acked || a.Cart.TotalQuantity > l.acked+1 {
			t.Errorf("%d units acknowledged, %d found", l.acked, a.Cart.TotalQuantity)
		}
	}
}

// TestDataDirectoryInUse checks that a second process cannot start on a running node's data directory.
func TestDataDirectoryInUse(t *testing.T) {
	dir := t.TempDir()
	harness.Start(t, dir)
	p := harness.Launch(t, dir)
	if code := p.ExitCode(); code != 1 || p.API != "" {
		t.Errorf("exit code %d", code)
	}
	if out := p.Output(); strings.Count(out, "\n") != 1 || !strings.Contains(out, "in use") {
		t.Errorf("want one line that says the directory is in use:\n%s", out)
	}
}

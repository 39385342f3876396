//go:build e2e

package node

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// TestOlderCopyTakesTheDirectorysPlace keeps the old directory. A supervisor then starts the node on a copy that lacks an order.
func TestOlderCopyTakesTheDirectorysPlace(t *testing.T) {
	t.Parallel()
	dir, other := filepath.Join(t.TempDir(), "data"), t.TempDir()
	p := harness.Start(t, dir)
	shown := p.Shown([]string{p.Create(2)})

	p.Freeze() // so that the copy is consistent
	harness.NoError(t, os.CopyFS(other, os.DirFS(dir)))
	harness.NoError(t, p.Cmd.Process.Signal(syscall.SIGCONT))
	order := p.SellAll(p.Create(1))

	harness.NoError(t, os.Rename(dir, dir+".old"))
	harness.NoError(t, os.Symlink(other, dir))
	harness.Await(t, "the node exits", p.Ended)
	if code := p.ExitCode(); code != 5 {
		t.Errorf("got the exit code %d, want 5:\n%s", code, p.Output())
	}

	p = harness.Start(t, dir)
	p.WantShown(shown)
	harness.Await(t, "the node reports the lost order", func() bool { return p.Status().Checkout.Incomplete != "" })
	if a := p.Must("GET", order, ""); a.Status != http.StatusServiceUnavailable {
		t.Errorf("got %d for the lost order, want 503", a.Status)
	}
	p.Terminate()

	harness.Expect(t, http.StatusOK, harness.Start(t, dir+".old"), "GET", order, "")
}

// TestDirectoryMovedUnderANode copies, deletes and links the data directory of a running node.
func TestDirectoryMovedUnderANode(t *testing.T) {
	t.Parallel()
	dir, other := filepath.Join(t.TempDir(), "data"), t.TempDir()
	p := harness.Start(t, dir)
	shown := p.Shown([]string{p.Create(2)})
	order := p.SellAll(p.Create(1))

	p.Freeze() // so that the copy is consistent
	harness.NoError(t, os.CopyFS(other, os.DirFS(dir)))
	harness.NoError(t, os.RemoveAll(dir))
	harness.NoError(t, os.Symlink(other, dir))
	harness.NoError(t, p.Cmd.Process.Signal(syscall.SIGCONT))

	harness.Await(t, "the node exits", p.Ended)
	noRestart := fmt.Sprintf("\nRestartPreventExitStatus=%d\n", p.ExitCode())
	if !strings.Contains(testutil.ReadFile(t, "deploy/package/cartd.service"), noRestart) {
		t.Errorf("the packaged unit would restart the node after the exit code %d", p.ExitCode())
	}
	if !strings.Contains(p.Output(), "was deleted or replaced") {
		t.Errorf("the node does not say why it has exited:\n%s", p.Output())
	}

	p = harness.Start(t, dir)
	p.WantShown(shown)
	harness.Expect(t, http.StatusOK, p, "GET", order, "")
}

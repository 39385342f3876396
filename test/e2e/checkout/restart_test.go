//go:build e2e

package checkout

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/cart/checkout"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestRestartDuringAFailover has several shops share one failover. Each has its own ledger, and one node that stops while the
// primary is down.
func TestRestartDuringAFailover(t *testing.T) {
	t.Parallel()
	shops := []*struct {
		name       string
		dir        string
		replicated bool // the standby has the sale
		damaged    bool // the file of retained sales is cut short
		wantLoss   bool

		args []string
		node *harness.Process
		sale string
	}{
		{name: "saved", dir: t.TempDir()},
		{name: "damaged", dir: t.TempDir(), damaged: true, wantLoss: true},
		{name: "diskless", wantLoss: true},
		{name: "replicated", replicated: true},
	}
	primary := pgtest.Start(t)
	for _, s := range shops {
		s.args = []string{"--database-url", pgtest.New(t)}
		if s.dir != "" {
			s.args = append(s.args, "--data-dir", s.dir)
		}
		s.node = harness.StartOn(t, append(s.args, "--ledger-url", primary.Database(t, s.name))...)
		s.sale = s.node.SellAll(s.node.Create(1))
	}
	standby := primary.Standby(t)
	standby.Stop(t)
	for _, s := range shops {
		if !s.replicated {
			s.sale = s.node.SellAll(s.node.Create(1))
		}
	}
	primary.Kill(t)
	for _, s := range shops {
		if code := s.node.Terminate(); code != 0 {
			t.Errorf("%s: exit code %d", s.name, code)
		}
		if s.damaged {
			for _, file := range salesFiles(t, s.dir) {
				harness.NoError(t, os.Truncate(file, 100))
			}
		}
	}
	standby.Restart(t)
	standby.Promote(t)

	cartd, _ := harness.Build(t)
	for _, s := range shops { // all wait for the end of the pause together
		ledger := strings.Replace(standby.URL, "/postgres?", "/"+s.name+"?", 1)
		args := slices.Concat(harness.ServeArgs(), s.args, []string{"--ledger-url", ledger})
		s.node = harness.LaunchCommand(t, exec.Command(cartd, args...))
	}
	for _, s := range shops {
		s.node.OpenCheckout()
		want, wantUnknown := http.StatusOK, http.StatusNotFound
		if s.wantLoss {
			want, wantUnknown = http.StatusServiceUnavailable, http.StatusServiceUnavailable
		}
		got := s.node.Must("GET", s.sale, "").Status
		gotUnknown := s.node.Must("GET", "/v1/checkouts/"+checkout.ID{1}.String(), "").Status
		if got != want || gotUnknown != wantUnknown {
			t.Errorf("%s: the last sale and an unknown one return %d and %d, want %d and %d", s.name, got, gotUnknown, want, wantUnknown)
		} else if s.wantLoss {
			s.node.AwaitStatus(t, "is incomplete")
		}
	}
}

func salesFiles(t *testing.T, dir string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "cartd-sales-*"))
	harness.NoError(t, err)
	return files
}

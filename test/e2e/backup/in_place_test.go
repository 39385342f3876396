//go:build e2e

package backup

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"cartd/test/internal/harness"
)

// TestBackupPutInPlace starts a node on a backup named cartd.db, which has the carts but no ledger. Both the advice of status
// and that of the runbook must bring the orders back.
func TestBackupPutInPlace(t *testing.T) {
	t.Parallel()
	succeed := func(args ...string) {
		t.Helper()
		if code, stdout, stderr := harness.Cartd(t, args...); code != 0 {
			t.Fatalf("%v: exit code %d, %s%s", args, code, stdout, stderr)
		}
	}

	original := t.TempDir()
	p := harness.Start(t, original)
	earlier := p.SellAll(p.Create(1))
	p.Terminate()

	inPlace, backup := t.TempDir(), filepath.Join(t.TempDir(), "backup.db")
	succeed("backup", "--data-dir", original, backup)
	succeed("backup", "--data-dir", original, filepath.Join(inPlace, "cartd.db"))

	p = harness.Start(t, inPlace)
	harness.Await(t, "the ledger is reported as incomplete", func() bool { return p.Status().Checkout.Incomplete != "" })
	if got := p.Must("GET", earlier, "").Status; got != http.StatusServiceUnavailable {
		t.Errorf("the missing order has the status %d, want 503", got)
	}
	later := p.SellAll(p.Create(1))
	p.Terminate()

	// A backup would now have the later order only, and could displace the good ones.
	code, _, stderr := harness.Cartd(t, "backup", "--data-dir", inPlace, filepath.Join(t.TempDir(), "incomplete.db"))
	if code != 1 || !strings.Contains(stderr, "copied into place") {
		t.Errorf("a backup before the restore: got the exit code %d and %s, want 1 and the cause", code, stderr)
	}

	fresh := t.TempDir()
	succeed("restore", "--data-dir", fresh, filepath.Join(inPlace, "cartd.db"))
	succeed("restore", "--data-dir", fresh, filepath.Join(inPlace, "ledger.db"))
	succeed("restore", "--data-dir", inPlace, backup)

	next, restored := filepath.Join(t.TempDir(), "next.db"), t.TempDir()
	succeed("backup", "--data-dir", inPlace, next)
	succeed("restore", "--data-dir", restored, next)

	for _, dir := range []string{fresh, inPlace, restored} {
		p = harness.Start(t, dir)
		harness.Expect(t, http.StatusOK, p, "GET", earlier, "")
		harness.Expect(t, http.StatusOK, p, "GET", later, "")

		// Only a complete ledger reports a checkout as missing.
		harness.Expect(t, http.StatusNotFound, p, "GET", "/v1/checkouts/27DJ8JkRKxi5fqndY4MCQw", "")
		p.Terminate()
	}
}

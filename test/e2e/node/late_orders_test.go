//go:build e2e

package node

import (
	"bytes"
	"database/sql"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// TestLateOrdersStopTheHeartbeat runs the status command of the packaged heartbeat. The receiver takes only orders.
func TestLateOrdersStopTheHeartbeat(t *testing.T) {
	t.Parallel()
	var broken atomic.Bool
	webhooks := harness.ReceiveWebhooks(t, func(_ *http.Request, body []byte) int {
		if broken.Load() || !bytes.Contains(body, []byte(`"checkout.completed"`)) {
			return http.StatusInternalServerError
		}
		return http.StatusOK
	})
	dir := t.TempDir()
	p := harness.Start(t, dir, webhooks...)

	_, command, _ := strings.Cut(testutil.ReadFile(t, "deploy/package/cartd-heartbeat.service"), "ExecStart=/usr/bin/cartd ")
	command, _, _ = strings.Cut(command, "\n")
	exitCode := func(command string) int {
		code, _, _ := harness.Cartd(t, append(strings.Fields(command), "--admin", strings.TrimPrefix(p.Admin, "http://"))...)
		return code
	}
	ageOutbox := func() {
		db, err := sql.Open("sqlite", filepath.Join(dir, "ledger.db")+"?_pragma=busy_timeout(10000)")
		harness.NoError(t, err)
		defer db.Close()
		_, err = db.Exec("UPDATE cartd_ledger_outbox SET occurred_at = occurred_at - 11 * 60 * 1000")
		harness.NoError(t, err)
	}

	p.SellAll(p.Create(1))
	harness.Await(t, "the order is delivered", func() bool { return p.Status().Checkout.Webhooks.Delivered == 1 })
	ageOutbox()
	harness.Await(t, "the other event is late", func() bool {
		s := p.Status()
		return s.Checkout.Webhooks.Unsent == 1 && s.Time.Sub(s.Checkout.Webhooks.OldestUnsent).Minutes() > 10
	})
	if code := exitCode(command); code != 0 {
		t.Errorf("without a late order: got the exit code %d, want 0", code)
	}

	broken.Store(true)
	p.SellAll(p.Create(1))
	ageOutbox()
	harness.Await(t, "the heartbeat stops", func() bool { return exitCode(command) == 3 })
	if code := exitCode("status"); code != 0 {
		t.Errorf("plain status has the exit code %d, want 0", code)
	}

	broken.Store(false)
	if code, stdout, stderr := harness.Cartd(t, "webhooks", "resend", "--all", "--data-dir", dir); code != 0 {
		t.Fatalf("resend: exit code %d, %s%s", code, stdout, stderr)
	}
	harness.Await(t, "the heartbeat resumes", func() bool { return exitCode(command) == 0 })
}

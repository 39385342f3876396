package handbook

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"cartd/internal/testutil/handbook"
)

// hearOfProblems checks that the heartbeat stops for each problem that leaves the node ready.
func hearOfProblems(t *testing.T, o *handbook.Operator) {
	var beats atomic.Int64
	monitor := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { beats.Add(1) }))
	defer monitor.Close()
	m := newMachine(t, o)
	m.write(filepath.Join(o.Dir, "products.csv"), limitedProducts)
	o.Section("Start the node").Run("cartd init")
	o.Section("Back up").Run("systemctl")
	o.Set("HEARTBEAT_URL", monitor.URL+"/ping")
	section := o.Section("Hear of problems")
	section.Says("every 5 minutes", "26 hours")
	section.Run("heartbeat.env")
	wantSilence := func(reason string) {
		t.Helper()
		output, code := m.heartbeat().Wait()
		if code == 0 || beats.Load() != 1 || !handbook.Has(output, reason) {
			t.Errorf("got exit code %d and %d beats, want only the first beat, and %q in: %s", code, beats.Load(), reason, output)
		}
	}

	o.Start("touch -d '27 hours ago' /var/lib/cartd-backups/*").Succeeds()
	wantSilence("no backup in 26 hours")
	m.write(failedUnits+"/cartd-backup", "")
	wantSilence("the last backup failed")

	o.Start("chmod 600 /etc/cartd/products.csv; systemctl stop cartd; systemctl start cartd").Succeeds()
	wantSilence("started with the last accepted products")
	if output := o.Section("Connect your back end").Start("cartd check").Exits(2); !strings.Contains(output, "permission denied") {
		t.Errorf("cartd check does not report the unreadable file: %s", output)
	}
}

// failedUnits is a directory with a file for each unit that counts as failed.
const failedUnits = "/var/failed-units"

// heartbeat starts cartd-heartbeat.service. Its user cannot reach the operator's stand-in for systemctl, so it gets its own.
func (m *machine) heartbeat() *handbook.Job {
	m.write("/var/stand-ins/systemctl", "#!/bin/sh\n[ \"$1\" = is-failed ] && [ -e "+failedUnits+"/\"$3\" ]\n")
	return m.o.Start("chmod 755 /var/stand-ins/systemctl; PATH=/var/stand-ins:$PATH\n" + m.unitScript("cartd-heartbeat.service"))
}

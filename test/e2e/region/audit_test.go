//go:build e2e

package region

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// Rows are deleted behind the nodes' backs: some of carts that only another region still has, and one of a cart that only
// the nodes' memory has.
func TestAuditRestoresDeletedRows(t *testing.T) {
	t.Parallel()
	key, euURL, usURL := strings.TrimSpace(harness.Keygen(t)), pgtest.New(t), pgtest.New(t)
	common := []string{"--wan-listen", "127.0.0.1:0", "--drain-time", "0s", "--audit-rate", "0", "--database-lag", "0s"}
	us := harness.StartMember(t, key, nil, slices.Concat(common, []string{"--region", "us", "--database-url", usURL})...)
	usWAN := us.Debug().WANAddress
	var eu []*harness.Member
	startEU := func() {
		m := harness.StartMember(t, key, eu, slices.Concat(common, []string{"--region", "eu", "--database-url", euURL, "--join-wan", usWAN})...)
		m.WantReady()
		eu = append(eu, m)
	}
	rows := func(url string) string { return harness.Query(t, url, "SELECT count(*)::text FROM carts") }
	cartd := func(m *harness.Member, args ...string) (code int, output string) {
		code, stdout, stderr := harness.Cartd(t, append(args, "--admin", strings.TrimPrefix(m.Admin, "http://"))...)
		t.Logf("cartd %s:\n%s%s", strings.Join(args, " "), stdout, stderr)
		return code, stdout + stderr
	}

	var paths []string
	for range 20 {
		paths = append(paths, us.Create(1))
	}
	want := us.Shown(paths)
	harness.Await(t, "us has saved the carts", func() bool { return rows(usURL) == "20" })
	startEU()
	startEU()
	harness.Await(t, "eu is filled", func() bool {
		return rows(euURL) == "20" && slices.ContainsFunc(eu, func(m *harness.Member) bool {
			regions := m.Debug().Regions
			return len(regions) == 1 && regions[0].Pull != nil && regions[0].Pull.Current && !regions[0].Pull.FullPass
		})
	})
	harness.AwaitPlaced(t, eu...)
	follower := eu[slices.IndexFunc(eu, func(m *harness.Member) bool { return !m.Debug().Audit.Coordinator })]

	harness.Query(t, euURL, "WITH gone AS (DELETE FROM carts WHERE id IN (SELECT id FROM carts ORDER BY id OFFSET 10 LIMIT 3) RETURNING 1) SELECT count(*)::text FROM gone")
	if code, output := cartd(follower, "audit", "--wait"); code != 0 || !strings.Contains(output, "20 carts, 3 repaired") {
		t.Fatalf("cartd audit exited with %d, want 0 and 3 of 20 carts repaired", code)
	}
	for _, m := range eu {
		harness.Await(t, "the status shows the audit and the pull", func() bool { // the pull can be behind for a moment
			_, output := cartd(m, "status", "--all")
			return strings.Contains(output, "(20 carts, 3 repaired)") && strings.Contains(output, "by change log; us current")
		})
		if last := m.Debug().Audit.Last; last == nil || last.Repaired != 3 {
			t.Errorf("a node reports the last pass as %+v, want 3 carts repaired", last)
		}
	}

	us.Halt()
	eu[0].WantShown(want) // the carts are now in eu's memory
	harness.Query(t, euURL, "WITH gone AS (DELETE FROM carts WHERE id IN (SELECT id FROM carts ORDER BY id OFFSET 10 LIMIT 1) RETURNING 1) SELECT count(*)::text FROM gone")
	if code, output := cartd(follower, "audit", "--wait", "--rate", "5000"); code != 1 || !strings.Contains(output, "left out us") {
		t.Errorf("cartd audit exited with %d, want 1 because us is left out", code)
	}
	harness.Await(t, "the nodes have saved the deleted cart again", func() bool { return rows(euURL) == "20" })
	if _, output := cartd(follower, "status"); !strings.Contains(output, "the last pass left out us") {
		t.Error("the status does not say that us was left out")
	}

	for _, m := range eu {
		m.Halt()
	}
	eu = nil
	startEU() // it knows of us only from the database
	if code, output := cartd(eu[0], "audit", "--wait"); code != 1 || !strings.Contains(output, "left out us") {
		t.Errorf("cartd audit exited with %d after a restart, want 1 because us is left out", code)
	}

	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, eu[0].Admin+"/audit?rate=0", nil)
	harness.NoError(t, err)
	if a, _ := harness.Send(http.DefaultClient, request); a.Status != http.StatusBadRequest {
		t.Errorf("a rate of 0 got %d, want 400", a.Status)
	}
}

func TestFullIndexInOneRegion(t *testing.T) {
	t.Parallel()
	key, euURL, usURL := strings.TrimSpace(harness.Keygen(t)), pgtest.New(t), pgtest.New(t)
	common := []string{"--wan-listen", "127.0.0.1:0", "--drain-time", "0s", "--audit-rate", "0"}
	us := harness.StartMember(t, key, nil, slices.Concat(common, []string{"--region", "us", "--database-url", usURL, "--full-index"})...)
	us.WantReady()
	us.Create(1)
	eu := harness.StartMember(t, key, nil, slices.Concat(common, []string{"--region", "eu", "--database-url", euURL, "--join-wan", us.Debug().WANAddress})...)
	harness.Await(t, "eu is filled", func() bool { return harness.Query(t, euURL, "SELECT count(*)::text FROM carts") == "1" })
	for _, m := range []*harness.Member{us, eu} {
		if log := m.Debug().ChangeLog; log.Used || !strings.Contains(log.WhyNot, "--full-index") {
			t.Errorf("the status of the change log is %+v", log)
		}
	}
	if rows := harness.Query(t, usURL, "SELECT count(*)::text FROM fragments WHERE length(id) > 16"); rows != "0" {
		t.Errorf("the node with --full-index wrote %s rows of a log", rows)
	}
}

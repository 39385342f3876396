package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/internal/node/metrics"
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// panelQuery is the PromQL expression and legend of a panel or variable in deploy/grafana/cartd.json.
type panelQuery struct{ Expr, LegendFormat string }

// readDashboard returns the dashboard's queries, with sample values substituted for its variables.
func readDashboard(t *testing.T) (queries []panelQuery) {
	t.Helper()
	var d struct {
		Panels     []struct{ Targets []panelQuery }
		Templating struct {
			List []struct{ Name, Query string }
		}
	}
	if err := json.Unmarshal([]byte(testutil.ReadFile(t, "deploy", "grafana", "cartd.json")), &d); err != nil {
		t.Fatal(err)
	}
	for _, p := range d.Panels {
		queries = append(queries, p.Targets...)
	}
	if len(queries) == 0 {
		t.Fatal("the dashboard has no queries")
	}
	values := []string{"$__rate_interval", "1m"}
	for _, v := range d.Templating.List {
		values = append(values, "$"+v.Name, ".*")
		if m := regexp.MustCompile(`^label_values\((.*), (\w+)\)$`).FindStringSubmatch(v.Query); m != nil {
			queries = append(queries, panelQuery{m[1], "{{" + m[2] + "}}"})
		}
	}
	for i := range queries {
		q := &queries[i]
		q.Expr = strings.NewReplacer(values...).Replace(q.Expr)
		if strings.Contains(q.Expr, "$") {
			t.Errorf("%s has an unknown variable", q.Expr)
		}
	}
	return queries
}

// TestDashboardParses checks that each query is valid PromQL, by passing it to promtool as a recording rule.
func TestDashboardParses(t *testing.T) {
	t.Parallel()
	testutil.SkipUnlessLong(t)
	testutil.Tool(t, "promtool")
	rules := []byte("groups:\n- name: dashboard\n  rules:\n")
	for i, q := range readDashboard(t) {
		rules = fmt.Appendf(rules, "  - {record: query%d, expr: %q}\n", i, q.Expr)
	}
	file := filepath.Join(t.TempDir(), "rules.yml")
	if err := os.WriteFile(file, rules, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", "check", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s\n%s", err, out, rules)
	}
}

var (
	namedMetrics = regexp.MustCompile(`\b((?:cartd|go|process)_\w+)|(\w+)\{`)
	namedLabels  = regexp.MustCompile(`\b([a-z]\w*)(?:=|!=|=~|!~)"|\b(?:by|on|without|ignoring) \((.*?)\)|\{\{(\w+)\}\}`)
)

// namesIn returns the names that pattern's groups capture in text. It splits comma-separated lists.
func namesIn(text string, pattern *regexp.Regexp) (names []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		names = append(names, strings.Split(strings.Join(m[1:], ""), ", ")...)
	}
	return names
}

// TestDashboardMetrics checks that the queries use only metrics and labels that a running node exports.
func TestDashboardMetrics(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	key := strings.TrimSpace(harness.Keygen(t))
	in := func(region string, more ...string) []string {
		return append(more, "--region", region, "--data-dir", t.TempDir(), "--wan-listen", "127.0.0.1:0", "--drain-time", "0s", "--flush-time", "1s")
	}
	const shop = "http://127.0.0.1:1" // never called
	m := harness.StartMember(t, key, nil, in("eu", "--customer-key-file", harness.NewKey(t), "--ledger-url", pgtest.New(t),
		"--max-queue-delay", "50ms", "--catalog-url", shop, "--quote-url", shop, "--webhook-secret-file", filetest.New(t, "whsec_"+key))...)
	others := []*harness.Member{harness.StartMember(t, key, []*harness.Member{m}, in("eu")...), harness.StartMember(t, key, nil, in("us", "--join-wan", m.Debug().WANAddress)...)}
	defer harness.StopAll(append(others, m))
	harness.Await(t, "a peer and a region are known", func() bool { d := m.Debug(); return len(d.Links) > 0 && len(d.Regions) > 0 })
	m.Must("GET", "/v1/carts/unknown", "")
	harness.Await(t, "a request is counted", func() bool { return strings.Contains(m.Get("/metrics"), metrics.HTTPPrefix+"request_duration") })

	shown := map[string][]string{"up": {"instance"}} // added by Prometheus, not exported by the node
	for _, sample := range regexp.MustCompile(`(?m)^(\w+)(.*)$`).FindAllStringSubmatch(m.Get("/metrics"), -1) {
		shown[sample[1]] = append(namesIn(sample[2], namedLabels), "instance")
	}
	for _, q := range readDashboard(t) {
		var labels []string
		for _, metric := range namesIn(q.Expr, namedMetrics) {
			if shown[metric] == nil {
				t.Errorf("%s: there is no metric %s", q.Expr, metric)
			}
			labels = append(labels, shown[metric]...)
		}
		for _, label := range namesIn(q.Expr+" "+q.LegendFormat, namedLabels) {
			if !slices.Contains(labels, label) {
				t.Errorf("%s: there is no label %s", q.Expr, label)
			}
		}
	}
}

// TestDatabaseSize checks that a node without a data directory reports the size of its tables, but no disk usage.
func TestDatabaseSize(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	m := harness.StartMember(t, strings.TrimSpace(harness.Keygen(t)), nil, "--database-url", pgtest.New(t), "--drain-time", "0s")
	harness.Await(t, "the store size is exported", func() bool { return strings.Contains(m.Get("/metrics"), "\ncartd_store_size_bytes ") })
	if disk := m.Debug().Store.Disk; disk != nil {
		t.Errorf("got disk usage %+v, want none", disk)
	}
}

package handbook

import (
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.yaml.in/yaml/v3"

	"cartd/api"
	"cartd/internal/node/metrics"
	"cartd/internal/testutil"
)

const operations = "docs/operations.md"

// alert is a rule of deploy/prometheus/alerts.yml.
type alert struct {
	Alert       string
	Expr        string
	For         string `yaml:",omitempty"`
	Labels      struct{ Severity string }
	Annotations struct {
		Summary     string
		Description string
		Runbook     string `yaml:"runbook_url"`
	}
}

func readAlerts(t *testing.T) (alerts []alert) {
	t.Helper()
	var file struct{ Groups []struct{ Rules []alert } }
	if err := yaml.Unmarshal([]byte(testutil.ReadFile(t, "deploy", "prometheus", "alerts.yml")), &file); err != nil {
		t.Fatal(err)
	}
	for _, g := range file.Groups {
		alerts = append(alerts, g.Rules...)
	}
	if len(alerts) == 0 {
		t.Fatal("alerts.yml defines no alerts")
	}
	return alerts
}

var metricName = regexp.MustCompile(`\b(cartd_\w+|up\b)`)

// TestAlerts: each alert is on metrics that there are, says how bad it is, and leads to an entry of the runbook that names it.
func TestAlerts(t *testing.T) {
	registry := metrics.NewRegistry(nil)
	for _, prefix := range []string{metrics.HTTPPrefix, metrics.PeerPrefix} {
		api.New(api.Options{Metrics: prometheus.WrapRegistererWithPrefix(prefix, registry)})
	}
	all := make(chan *prometheus.Desc)
	go func() {
		defer close(all)
		registry.Describe(all)
	}()
	exposed := map[string]bool{"up": true} // which Prometheus makes itself
	for d := range all {
		name := regexp.MustCompile(`fqName: "(\w+)"`).FindStringSubmatch(d.String())[1]
		exposed[name] = true
		if strings.HasSuffix(name, "_duration_seconds") { // histograms, but for the last one of something
			exposed[name+"_bucket"], exposed[name+"_sum"], exposed[name+"_count"] = true, true, true
		}
	}
	runbook, entries := readPage(t, "operations.md"), headings(testutil.ReadFile(t, operations))
	for _, a := range readAlerts(t) {
		names := metricName.FindAllString(a.Expr, -1)
		if len(names) == 0 {
			t.Errorf("%s uses no metric", a.Alert)
		}
		for _, name := range names {
			if !exposed[name] {
				t.Errorf("%s: /metrics does not expose %s", a.Alert, name)
			}
		}
		if s := a.Labels.Severity; s != "critical" && s != "warning" {
			t.Errorf("%s: got severity %q, want critical or warning", a.Alert, s)
		}
		if a.Annotations.Summary == "" || a.Annotations.Description == "" {
			t.Errorf("%s has no summary or no description", a.Alert)
		}
		file, anchor, _ := strings.Cut(a.Annotations.Runbook, "#")
		if file != operations || entries[anchor] == "" {
			t.Errorf("%s: the runbook has no entry %q", a.Alert, a.Annotations.Runbook)
		}
		runbook.Says(t, entries[anchor], "`"+a.Alert+"`")
	}
}

// headings returns the headings of a text by their anchors, as GitHub makes them.
func headings(text string) map[string]string {
	anchors := make(map[string]string)
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(text, -1) {
		lower := regexp.MustCompile(`[^\p{L}\p{N}_ -]`).ReplaceAllString(strings.ToLower(m[1]), "")
		anchors[strings.ReplaceAll(lower, " ", "-")] = m[1]
	}
	return anchors
}

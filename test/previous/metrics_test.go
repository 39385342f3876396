//go:build release

package previous

import (
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestStatusMetrics compares the names, types, labels and fixed label values of the metrics that describe a node's status.
func TestStatusMetrics(t *testing.T) {
	metricsOf := func(root string) surface {
		// The program imports internal packages, so it must appear to be in the module.
		file := filepath.Join(root, "cmd", "statusmetrics", "main.go")
		overlay := overlayFlag(t, map[string]string{file: testutil.Path("test/previous/testdata/statusmetrics/main.go")})
		return parseMetrics(t, run(t, root, "go", "run", "-buildvcs=false", overlay, "./cmd/statusmetrics"))
	}
	report(t, changes(metricsOf(released.Latest().Sources(t)), metricsOf(testutil.Path())))
}

// TestRequestMetrics compares the names, types and labels of the remaining metrics, which describe requests and connections.
func TestRequestMetrics(t *testing.T) {
	cartd, _ := harness.Build(t)
	report(t, changes(requestMetrics(t, released.Latest().Program(t)), requestMetrics(t, cartd)))
}

// requestMetrics returns the request metrics of a region that has refused direct and forwarded requests.
func requestMetrics(t *testing.T, program string) surface {
	t.Helper()
	region := &harness.Cluster{T: t, URL: pgtest.New(t), Key: harness.NewKey(t), Args: []string{"--replicas", "2"}}
	for range 3 {
		region.Nodes = append(region.Nodes, region.LaunchProgram(program, harness.FreeAddress(t)))
	}
	defer region.KillAll()
	region.AwaitLinked()
	region.Placed()

	// A metric with labels appears only after its first event.
	var pages string
	harness.Await(t, "a forwarded request is counted in cartd_peer_http_refusals_total and request_duration_seconds", func() bool {
		pages = ""
		for _, n := range region.Nodes {
			n.Must(http.MethodGet, "/v1/carts/"+strings.Repeat("A", 22), "")
			pages += string(n.Page("/metrics"))
		}
		return strings.Contains(pages, "peer_http_refusals_total") && strings.Contains(pages, "peer_http_request_duration_seconds")
	})
	s := parseMetrics(t, pages)
	maps.DeleteFunc(s, func(name, _ string) bool {
		isSeries := strings.Contains(name, "{") // which label values occur depends on timing
		return isSeries || !strings.Contains(name, "_http_")
	})
	return s
}

var (
	typeLine   = regexp.MustCompile(`(?m)^# TYPE (cartd_\w+) (\w+)$`)
	sampleLine = regexp.MustCompile(`(?m)^(cartd_\w+)(?:\{(.*)\})? \S+$`)
	labelValue = regexp.MustCompile(`="(?:[^"\\]|\\.)*"`)
)

// parseMetrics returns the types, label names and series of cartd's own metrics in a page of Prometheus text.
func parseMetrics(t *testing.T, page string) surface {
	t.Helper()
	s := make(surface)
	for _, m := range typeLine.FindAllStringSubmatch(page, -1) {
		s[m[1]+" type"] = m[2]
	}
	for _, m := range sampleLine.FindAllStringSubmatch(page, -1) {
		name, labels := m[1], m[2]
		s[name+" label set"] = labelValue.ReplaceAllString(labels, "")
		if name != "cartd_build_info" { // its values differ between builds
			s[name+"{"+labels+"}"] = ""
		}
	}
	if len(s) == 0 {
		t.Fatalf("the page has no metrics of cartd:\n%s", page)
	}
	return s
}

func TestMetricComparison(t *testing.T) {
	const sample = `# TYPE cartd_sales_total counter
cartd_sales_total{state="open"} 17
cartd_build_info{version="v1"} 1
`
	compare := func(before, after string) []string { return changes(parseMetrics(t, before), parseMetrics(t, after)) }
	testComparison(t, sample, compare, []plantedChange{
		{"sales", "orders", "cartd_sales_total type is missing"},
		{"counter", "gauge", "type is `gauge`, not `counter`"},
		{"state", "phase", "label set is `phase`, not `state`"},
		{`"open"`, `"open",zone="a"`, "label set is `state,zone`"},
		{"open", "opened", `cartd_sales_total{state="open"} is missing`},

		{"v1", "v2", ""},
		{"17", "18\ncartd_sales_total{state=\"held\"} 1\ncartd_new 1", ""},
	})
}

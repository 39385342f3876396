package handbook

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// monitor evaluates the real alerting rules on real scrapes. To avoid waiting out a rule's "for: 15m", it takes two
// scrapes a few seconds apart and repeats them to fill a long phase. Gauges alternate between their two values, and
// counters keep growing by their observed increase.
type monitor struct {
	t        *testing.T
	targets  []string // base URLs of the admin listeners
	alerts   []alert
	history  []phase
	resolved map[string]bool // for each alert that has fired, whether it has resolved
}

const (
	scrapeWindow = 2 * time.Second
	phaseStep    = 30 * time.Second
	phaseSteps   = 34 // makes a phase longer than any rule's "for" duration
	// evaluateEvery is an odd number of steps, so that the rules see both values of a gauge.
	evaluateEvery = 3 * phaseStep
)

// scrape maps each series to its value.
type scrape map[string]float64

type phase [2]scrape

func newMonitor(t *testing.T) *monitor {
	t.Helper()
	testutil.Tool(t, "promtool")
	return &monitor{t: t, alerts: readAlerts(t), resolved: make(map[string]bool)}
}

// awaitFiring waits until all the alerts fire at the same time.
func (m *monitor) awaitFiring(alerts ...string) {
	m.t.Helper()
	m.awaitAlertCount(len(alerts), func(a string) bool { return slices.Contains(alerts, a) })
	for _, a := range alerts {
		m.resolved[a] = false
	}
}

// awaitCleared waits until alert no longer fires, regardless of other alerts.
func (m *monitor) awaitCleared(alert string) {
	m.t.Helper()
	m.awaitAlertCount(0, func(a string) bool { return a == alert })
}

// awaitNoAlerts waits until no alert fires. It ignores the latency and disk space alerts unless the drill provoked
// them, because a busy machine also triggers them.
func (m *monitor) awaitNoAlerts() {
	m.t.Helper()
	m.awaitAlertCount(0, func(a string) bool {
		_, provoked := m.resolved[a]
		return provoked || a != "CartdRequestsSlow" && a != "CartdDatabaseSlow" && a != "CartdDiskFilling"
	})
	for a := range m.resolved {
		m.resolved[a] = true
	}
}

// awaitAlertCount scrapes phases until, at the end of one, exactly want of the alerts selected by counts fire. It
// appends that phase to the history.
func (m *monitor) awaitAlertCount(want int, counts func(alert string) bool) {
	m.t.Helper()
	rules := slices.DeleteFunc(slices.Clone(m.alerts), func(a alert) bool { return !counts(a.Alert) })
	harness.Eventually(m.t, func() error {
		history := append(m.history, m.scrapePhase())
		firing := m.query(history, `count by (alertname) (ALERTS{alertstate="firing"})`, "alertname", rules...)
		if len(firing) != want {
			return fmt.Errorf("want %d firing alerts, got %v", want, firing)
		}
		m.t.Logf("firing: %v", firing)
		m.history = history
		return nil
	})
}

// awaitResult scrapes phases until, at the end of one, expr has a result whose label has the value want.
func (m *monitor) awaitResult(expr, label, want string) {
	m.t.Helper()
	harness.Eventually(m.t, func() error {
		values := m.query([]phase{m.scrapePhase()}, expr, label)
		if !slices.Contains(values, want) {
			return fmt.Errorf("want a result with the %s %s, got %v", label, want, values)
		}
		return nil
	})
}

func (m *monitor) scrapePhase() phase {
	m.t.Helper()
	first := m.scrape()
	<-time.After(scrapeWindow) // the interval over which counters grow
	return phase{first, m.scrape()}
}

var sampleLine = regexp.MustCompile(`(?m)^(cartd_\w+)(?:\{(.*)\})? (\S+)$`)

func (m *monitor) scrape() scrape {
	m.t.Helper()
	all := make(scrape)
	for _, target := range m.targets {
		labels := fmt.Sprintf(`job="cartd",instance=%q`, target)
		page, err := fetchPage(target + "/metrics")
		all["up{"+labels+"}"] = 0
		if err == nil {
			all["up{"+labels+"}"] = 1
		}
		for _, sample := range sampleLine.FindAllStringSubmatch(page, -1) {
			all[sample[1]+"{"+labels+","+sample[2]+"}"], err = strconv.ParseFloat(sample[3], 64)
			harness.NoError(m.t, err)
		}
	}
	return all
}

func fetchPage(url string) (string, error) {
	response, err := http.Get(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	return string(page), err
}

var counterSeries = regexp.MustCompile(`^\w+_(total|count|bucket)\{`)

// expandSeries returns the values of a series over the whole history, in promtool's notation.
func expandSeries(history []phase, series string) string {
	var values strings.Builder
	total := 0.0
	for _, p := range history {
		first := p[0][series]
		switch last, found := p[1][series]; {
		case !found:
			fmt.Fprintf(&values, "stale _x%d ", phaseSteps-1)
		case counterSeries.MatchString(series):
			fmt.Fprintf(&values, "%.0f+%.0fx%d ", total, last-first, phaseSteps-1)
			total += phaseSteps * (last - first)
		default:
			values.WriteString(strings.Repeat(fmt.Sprintf("%f %f ", first, last), phaseSteps/2))
		}
	}
	return strings.TrimSpace(values.String())
}

// query evaluates expr at the end of history and returns the given label of each result. It runs a promtool test that
// expects no results, and parses the actual ones from the failure. promtool gets only the relevant rules and series,
// because it accounts for much of a drill's CPU time.
func (m *monitor) query(history []phase, expr, label string, alerts ...alert) (values []string) {
	m.t.Helper()
	type object = map[string]any
	metrics := metricName.FindAllString(expr, -1)
	for _, a := range alerts {
		metrics = append(metrics, metricName.FindAllString(a.Expr, -1)...)
	}
	all := make(map[string]bool)
	for _, p := range history {
		for series, last := range p[1] {
			name, _, _ := strings.Cut(series, "{")
			if slices.Contains(metrics, name) && (last != p[0][series] || !counterSeries.MatchString(series)) { // skip unchanged counters
				all[series] = true
			}
		}
	}
	var input []object
	for series := range all {
		input = append(input, object{"series": series, "values": expandSeries(history, series)})
	}
	rules, err := yaml.Marshal(object{"groups": []object{{"name": "cartd", "rules": alerts}}})
	harness.NoError(m.t, err)
	end := time.Duration(len(history)*phaseSteps-1) * phaseStep
	test, err := yaml.Marshal(object{
		"rule_files": []string{filetest.New(m.t, string(rules))}, "evaluation_interval": evaluateEvery,
		"tests": []object{{
			"interval": phaseStep, "input_series": input,
			"promql_expr_test": []object{{"expr": expr, "eval_time": end}},
		}},
	})
	harness.NoError(m.t, err)
	file := filetest.New(m.t, string(test))
	out, err := exec.Command("env", "GOGC=800", "promtool", "test", "rules", file).CombinedOutput()
	_, got, listed := strings.Cut(string(out), "got:")
	if err != nil && !listed {
		m.t.Fatalf("promtool: %v\n%s", err, out)
	}
	for _, match := range regexp.MustCompile(label+`="(.*?)"`).FindAllStringSubmatch(got, -1) {
		values = append(values, match[1])
	}
	return values
}

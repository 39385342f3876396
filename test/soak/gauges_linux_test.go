//go:build release

package soak

import (
	"database/sql"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/procfs"

	"cartd/cart/rules"
	"cartd/test/internal/harness"
)

const (
	soakTolerance = 0.1 // fraction by which a gauge may rise or fall
	soakGOGC      = 200
)

// gauge is a measured resource that must not grow over time.
type gauge struct {
	name string
	// noise is an absolute difference that is always tolerated. It is for values so small that random variation exceeds
	// soakTolerance.
	noise float64
}

type gauges map[gauge]float64

func (g gauges) sorted() []gauge {
	return slices.SortedFunc(maps.Keys(g), func(a, b gauge) int { return strings.Compare(a.name, b.name) })
}

func (g gauges) String() string {
	var parts []string
	for _, k := range g.sorted() {
		parts = append(parts, fmt.Sprintf("%s %.0f", k.name, g[k]))
	}
	return strings.Join(parts, ", ")
}

func medians(samples []gauges) gauges {
	values := make(map[gauge][]float64)
	for _, sample := range samples {
		for k, value := range sample {
			values[k] = append(values[k], value)
		}
	}
	result := make(gauges)
	for k := range values {
		result[k] = harness.SpreadOf(values[k]).Middle
	}
	return result
}

func wantStable(t *testing.T, first, last gauges) {
	t.Helper()
	table := harness.Grid{{"median of", "the first minutes", "the last minutes", "change"}}
	for _, k := range last.sorted() {
		change := last[k] - first[k]
		table = append(table, []string{k.name, fmt.Sprintf("%.0f", first[k]), fmt.Sprintf("%.0f", last[k]), fmt.Sprintf("%+.1f %%", 100*change/max(1, first[k]))})
		if math.Abs(change) > max(soakTolerance*first[k], k.noise) {
			t.Errorf("%s went from %.0f to %.0f", k.name, first[k], last[k])
		}
	}
	t.Logf("\n%v", table)
}

// measure samples all gauges. It sums the nodes that are never restarted, the data directories of all nodes, and the
// database.
func (s *soak) measure() gauges {
	g := make(gauges)
	for i := range restarted {
		g.addProcess(s.Node(i).Process)
	}
	for _, dir := range s.dirs {
		files, err := os.ReadDir(dir)
		harness.NoError(s.t, err)
		g[gauge{"data files", 1}] += float64(len(files))
	}
	g.addDatabase(s.t, s.database)
	return g
}

func (g gauges) addProcess(p *harness.Process) {
	for range 2 { // emptying a sync.Pool takes two collections
		p.Page("/debug/pprof/heap?gc=1")
	}
	// Derive the live heap from the collector's next goal. The allocated size would include the garbage from serving
	// these pages.
	g[gauge{name: "heap (KiB)"}] += p.Metric("go_memstats_next_gc_bytes") / (1 + soakGOGC/100) / 1024
	g[gauge{name: "goroutines"}] += p.Metric("go_goroutines")
	doc := p.Status()
	g[gauge{name: "resident carts"}] += float64(doc.Carts.Resident)
	if doc.Store.Kind == "sqlite" {
		g[gauge{"journal (KiB)", 256}] += float64(doc.Store.Journal >> 10)
		g[gauge{name: "store (KiB)"}] += float64(doc.Store.Size >> 10)
	}
	proc, err := procfs.NewProc(p.Cmd.Process.Pid)
	harness.NoError(p.T, err)
	targets, err := proc.FileDescriptorTargets()
	harness.NoError(p.T, err)
	for _, target := range targets {
		if strings.HasPrefix(target, "socket:") {
			g[gauge{name: "sockets"}]++
		} else {
			g[gauge{"open files", 1}]++
		}
	}
}

func (g gauges) addDatabase(t *testing.T, url string) {
	// The nodes' connection pools grow and shrink with the machine's load.
	counts := map[gauge]string{
		{"database connections", 9}: "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'",
		{name: "tables (KiB)"}:      "SELECT sum(pg_total_relation_size(relid)) / 1024 FROM pg_stat_user_tables",
	}
	conn := harness.ConnectTo(t, url)
	for _, table := range harness.TablesOf(t, conn) {
		counts[gauge{"rows of " + table, 20}] = "SELECT count(*) FROM " + table
	}
	for k, statement := range counts {
		var n float64
		harness.NoError(t, conn.QueryRow(t.Context(), statement).Scan(&n))
		g[k] = n
	}
	harness.NoError(t, conn.Close(t.Context()))
}

// storedSize returns the size of a cart's stored state in bytes.
func (s *soak) storedSize(c harness.HeldCart) (size int) {
	if s.URL != "" {
		return len(s.Cluster.Row(c.Path()))
	}
	id, err := rules.ParseID(c.ID)
	harness.NoError(s.t, err)
	db, err := sql.Open("sqlite", "file:"+filepath.Join(s.dirs[0], "cartd.db")+"?mode=ro&_pragma=busy_timeout(10000)")
	harness.NoError(s.t, err)
	defer db.Close()
	harness.NoError(s.t, db.QueryRow("SELECT length(state) FROM carts WHERE id = ?", id[:]).Scan(&size))
	return size
}

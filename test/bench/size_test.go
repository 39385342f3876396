//go:build release && linux

package bench

import (
	"bytes"
	"database/sql"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/cartload/driver"
	"cartd/test/internal/harness"
)

var benchIdleCarts = flag.Int("bench.carts", 1_000_000, "number of carts on the larger side of BenchmarkSize, TestScale and TestFill")

// BenchmarkSize compares a SQLite node that has many idle carts with one that has few. Run it with make bench-size.
func BenchmarkSize(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes minutes; use make bench-size")
	}
	b.Setenv("GODEBUG", os.Getenv("GODEBUG")+",gctrace=1")
	few, many := startFilled(b, benchCarts), startFilled(b, *benchIdleCarts)
	many.awaitIdle()
	var res results
	compare := func(what string, limit float64, milliseconds func(*filledNode) float64) {
		var ofFew, ofMany, ratios []float64
		for range *benchRounds {
			x, y := milliseconds(few), milliseconds(many)
			ofFew, ofMany, ratios = append(ofFew, x), append(ofMany, y), append(ratios, y/x)
		}
		res.measurements = append(res.measurements,
			measurement{name: fmt.Sprintf("%s, %d carts", what, benchCarts), unit: " ms", values: ofFew},
			measurement{name: fmt.Sprintf("%s, %d carts", what, *benchIdleCarts), unit: " ms", values: ofMany},
			measurement{name: what + ", many vs. few", unit: "×", limit: limit, values: ratios})
	}
	p99 := func(do call) func(*filledNode) float64 {
		for _, n := range []*filledNode{few, many} {
			n.shoppers.openLoop(do, benchRate, warmUp)
		}
		return func(n *filledNode) float64 {
			return msAt(n.shoppers.openLoop(do, benchRate, *benchDuration).latencies, 99)
		}
	}
	compare("garbage collection", 1, (*filledNode).collect)
	compare("p99 of a read at 1,000/s", 1.3, p99(readCart))
	compare("p99 of an add at 1,000/s", 1.3, p99(addToCart))
	if resident := many.Status().Carts.Resident; resident != int64(*benchIdleCarts) {
		b.Errorf("%d carts are resident, want all", resident)
	}
	more := float64(many.Memory("VmRSS") - few.Memory("VmRSS"))
	res.measurements = append(res.measurements,
		measurement{name: "process memory afterward", unit: " MiB", limit: 6 << 10, values: []float64{float64(many.Memory("VmRSS") >> 20)}},
		measurement{name: "peak process memory", unit: " MiB", values: []float64{float64(many.Memory("VmHWM") >> 20)}},
		measurement{name: "memory per additional cart", unit: " B", values: []float64{more / float64(*benchIdleCarts-benchCarts)}},
		measurement{name: "time from start to ready", unit: " s", limit: 2, values: []float64{many.ready.Seconds()}})
	res.print()
}

// filledNode is a node whose carts are all resident.
type filledNode struct {
	*harness.Process

	shoppers *load
	ready    time.Duration // time from start to ready
}

func startFilled(b *testing.B, carts int) *filledNode {
	dir := b.TempDir()
	ids := storeCopies(b, dir, 5, carts)
	began := time.Now()
	n := &filledNode{Process: harness.Start(b, dir, "--memory", "1TiB")}
	harness.Await(b, "the node is ready", func() bool { return n.ReadyStatus() == http.StatusOK })
	n.ready = time.Since(began)
	n.shoppers = &load{tb: b, targets: targetsOf(n.Process)}
	n.shoppers.each(16, carts, func(c *driver.Client, i int) error {
		_, err := get(c, cartPath+ids[i]) // keeps no context, because there are millions
		return err
	})
	// Keep only a sample of the ids, because all of them would keep the benchmark's own garbage collector busy. The
	// sample is large enough that a cart is rarely requested twice.
	for i := 0; i < carts; i += max(1, carts/500_000) {
		n.shoppers.carts = append(n.shoppers.carts, strings.Clone(ids[i]))
	}
	return n
}

// awaitIdle waits until the carts are idle.
func (n *filledNode) awaitIdle() {
	<-time.After(20 * time.Second)
	awaitStable(func() int64 { return n.Status().Carts.MemoryBytes })
}

var forcedCollection = regexp.MustCompile(`(?m)^gc \d+ .*%: (\S+) ms clock.*\(forced\)$`)

// collect forces a garbage collection in the node and returns its duration in milliseconds, as reported by gctrace.
func (n *filledNode) collect() (milliseconds float64) {
	logged := len(n.Output())
	n.Page("/debug/pprof/heap?gc=1")
	var line []string
	harness.Await(n.T, "gctrace reports the collection", func() bool {
		line = forcedCollection.FindStringSubmatch(n.Output()[logged:])
		return line != nil
	})
	for phase := range strings.SplitSeq(line[1], "+") {
		took, err := strconv.ParseFloat(phase, 64)
		if err != nil {
			n.T.Fatal(err)
		}
		milliseconds += took
	}
	return milliseconds
}

// storeCopies puts n identical carts with the given number of lines into the store in dir, and returns their ids.
func storeCopies(b *testing.B, dir string, lines, n int) (ids []string) {
	b.Helper()
	p := harness.Start(b, dir)
	path := createLines(b, p, lines)
	p.Terminate()

	original, err := rules.ParseID(path)
	harness.NoError(b, err)
	all := make([]rules.ID, n)
	for i := range all {
		all[i] = rules.NewID()
	}
	slices.SortFunc(all, func(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) })
	copyRow(b, dir, original, all)
	for _, id := range all {
		ids = append(ids, id.String())
	}
	return ids
}

// copyRow copies the row of the original cart to each of ids. It bypasses the store, whose journal and syncs would take
// several times as long.
func copyRow(b *testing.B, dir string, original rules.ID, ids []rules.ID) {
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "cartd.db")+"?_pragma=journal_mode(off)")
	harness.NoError(b, err)
	defer db.Close()
	var encoded []byte
	harness.NoError(b, db.QueryRow("SELECT state FROM carts WHERE id = ?", original[:]).Scan(&encoded))
	state, err := crdt.DecodeState(encoded)
	harness.NoError(b, err)
	tx, err := db.Begin()
	harness.NoError(b, err)
	const columns = "revision, state, expires_at, expires_hour, kind, updated_at"
	_, err = tx.Exec("CREATE TEMP TABLE original AS SELECT "+columns+" FROM carts WHERE id = ?", original[:])
	harness.NoError(b, err)
	insert, err := tx.Prepare("INSERT INTO carts (id, checksum, labelled, version, " + columns + ") SELECT ?1, ?2, ?2, ?3, " + columns + " FROM original")
	harness.NoError(b, err)
	defer insert.Close()
	for _, id := range ids {
		_, err := insert.Exec(id[:], int64(xxhash.Sum64(slices.Concat(id[:], encoded))), int64(store.VersionHash(id, state)))
		harness.NoError(b, err)
	}
	harness.NoError(b, tx.Commit())
}

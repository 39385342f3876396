//go:build unix

package sqlite

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
)

// baskets returns n carts with five lines each, and the change that creates each cart.
func baskets(tb testing.TB, n int) ([]*basket, []store.Change) {
	tb.Helper()
	all, changes := make([]*basket, n), make([]store.Change, n)
	for i := range all {
		b := newBasket()
		d := new(crdt.Delta)
		for line := range 5 {
			c := b.change(tb, func(e crdt.Event) *crdt.Delta {
				key := fmt.Sprintf("sku-%05d", line)
				d := e.Add(b.state, key, 1)
				e.WriteLine(d, key, "price", "1299", false)
				e.WriteLine(d, key, "title", "A title of 24 characters", false)
				return d
			})
			d = crdt.Merge(d, c.Delta)
		}
		all[i], changes[i] = b, store.Change{ID: b.id, Delta: d, State: b.state}
	}
	return all, changes
}

// cpuTime returns the user and system CPU time of this process.
func cpuTime(tb testing.TB) time.Duration {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		tb.Fatal(err)
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// BenchmarkCommit commits adds to 10,000 carts of five lines. cpu-µs/add includes the background work: snapshots,
// journal truncation and checkpoints.
func BenchmarkCommit(b *testing.B) {
	for _, size := range []int{1, 8, 64} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			s := openWith(b, b.TempDir(), Options{})
			all, changes := baskets(b, 10000)
			for chunk := range slices.Chunk(changes, 100) {
				commit(b, s, chunk...)
			}
			if err := s.round(); err != nil {
				b.Fatal(err)
			}
			batches := make([][]store.Change, b.N) // built in advance, to exclude the CRDT operations
			for i := range batches {
				for k := range size {
					o := all[(i*size+k)*7919%len(all)]
					batches[i] = append(batches[i], o.add(b, "sku-00003"))
				}
			}
			took := make([]time.Duration, 0, b.N)
			b.ResetTimer()
			begin := cpuTime(b)
			for _, changes := range batches {
				start := time.Now()
				commit(b, s, changes...)
				took = append(took, time.Since(start))
			}
			used := cpuTime(b) - begin
			b.StopTimer()
			slices.Sort(took)
			b.ReportMetric(float64(used.Microseconds())/float64(b.N*size), "cpu-µs/add")
			b.ReportMetric(float64(took[len(took)*99/100].Microseconds()), "p99-µs")
			b.ReportMetric(float64(took[len(took)-1].Microseconds()), "max-µs")
		})
	}
}

// BenchmarkRound updates 10,000 existing snapshots and truncates the journal.
func BenchmarkRound(b *testing.B) {
	s := open(b, b.TempDir())
	all, changes := baskets(b, 10000)
	commit(b, s, changes...)
	if err := s.round(); err != nil {
		b.Fatal(err)
	}
	var used time.Duration
	for b.Loop() {
		b.StopTimer()
		for i, o := range all {
			changes[i] = o.add(b, "sku-00003")
		}
		for chunk := range slices.Chunk(changes, 64) {
			commit(b, s, chunk...)
		}
		b.StartTimer()
		begin := cpuTime(b)
		if err := s.round(); err != nil {
			b.Fatal(err)
		}
		used += cpuTime(b) - begin
	}
	b.ReportMetric(float64(used.Microseconds())/float64(b.N*len(all)), "cpu-µs/cart")
}

func BenchmarkLoad(b *testing.B) {
	s := open(b, b.TempDir())
	all, changes := baskets(b, 10000)
	commit(b, s, changes...)
	if err := s.round(); err != nil {
		b.Fatal(err)
	}
	for i := 0; b.Loop(); i++ {
		if _, err := s.Load(b.Context(), all[i*7919%len(all)].id); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkOpen opens a store of 1,000,000 carts after a crash, with a journal of maximum length.
func BenchmarkOpen(b *testing.B) {
	const carts = 1_000_000
	dir := b.TempDir()
	s := openWith(b, dir, Options{SnapshotEvery: 24 * time.Hour, JournalBytes: 1 << 40})
	all, changes := baskets(b, 1000)
	for range carts / len(all) {
		for i := range changes {
			changes[i].ID = rules.NewID()
		}
		commit(b, s, changes...)
		if err := s.round(); err != nil {
			b.Fatal(err)
		}
	}
	if _, err := s.checkpointLocked("TRUNCATE"); err != nil {
		b.Fatal(err)
	}
	all, changes = baskets(b, 10000)
	commit(b, s, changes...)
	if err := s.round(); err != nil {
		b.Fatal(err)
	}
	adds := 0
	for i := 0; s.Stats().JournalBytes < (Options{}).withDefaults().JournalBytes; i++ {
		var batch []store.Change
		for k := range 64 {
			batch = append(batch, all[(i*64+k)*7919%len(all)].add(b, "sku-00003"))
		}
		commit(b, s, batch...)
		adds += len(batch)
	}
	abandon(b, s)
	for b.Loop() {
		s := open(b, dir)
		b.StopTimer()
		if got := s.Stats(); got.Pending != len(all) {
			b.Fatalf("got %+v", got)
		}
		abandon(b, s)
		b.StartTimer()
	}
	b.ReportMetric(float64(adds), "adds")
}

// abandon closes a store without writing anything, which leaves its files as a crash would.
func abandon(tb testing.TB, s *Store) {
	tb.Helper()
	err := s.fail("nothing", errors.New("it was abandoned"))
	if got := s.Close(); !errors.Is(got, err) {
		tb.Fatal(got)
	}
}

var listedCarts = flag.Int("list.carts", 100_000, "number of carts to store for BenchmarkList")

// BenchmarkList reads pages of 100 from many carts of five lines. Half of the carts were written within one second, and
// the others over a month. The table starts with 0.1.0's schema, and index-s is how long listing is
// unavailable as a result.
func BenchmarkList(b *testing.B) {
	spans := []time.Duration{time.Second, rules.TimeToLive}
	dir := b.TempDir()
	s := open(b, dir)
	all, pending := baskets(b, 10_000)
	random := testutil.Rand(b)
	for i := range *listedCarts / 10_000 {
		var writes []write
		for _, c := range spread(random, *all[0].state, 10_000, spans[i%2]) {
			writes = append(writes, write{id: c.ID, state: c.State})
		}
		err := s.betweenRounds(func() error { // one large transaction instead of a round's many small ones
			s.currentRound = make(map[rules.ID]cachedRow)
			_, err := s.writeLocked(writes)
			return err
		})
		if err != nil {
			b.Fatal(err)
		}
	}
	closeStore(b, s)
	execute(b, dir, beforeLabels+"UPDATE carts SET revision = 1 WHERE rowid = 1")
	begin := time.Now()
	s = open(b, dir)
	commit(b, s, pending...)
	<-s.labeled
	indexed, used := time.Since(begin), cpuTime(b)
	var longest time.Duration
	for i := 0; b.Loop(); i++ {
		begin := time.Now()
		for kind := range rules.MergedCart + 1 { // as the admin page does
			q := store.Query{Kind: kind, After: &store.Position{Updated: at.Add(rand.N(spans[i%2] / 2)).UnixMilli()}, Limit: 100}
			if page, _, err := s.List(background, q); err != nil || kind == rules.GuestCart && len(page) != q.Limit {
				b.Fatalf("got %d carts, %v", len(page), err)
			}
		}
		longest = max(longest, time.Since(begin))
	}
	b.ReportMetric((cpuTime(b)-used).Seconds()*1000/float64(b.N), "cpu-ms/page")
	b.ReportMetric(longest.Seconds()*1000, "max-ms")
	b.ReportMetric(indexed.Seconds(), "index-s")
}

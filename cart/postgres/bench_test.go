//go:build unix

package postgres

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// cpuTime returns the user and system CPU time of this process, which excludes the server's.
func cpuTime(tb testing.TB) time.Duration {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		tb.Fatal(err)
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// serverCPUTime returns the user and system CPU time of the server's processes. known is false unless the server runs
// on this machine and /proc exists.
func serverCPUTime(tb testing.TB, s *Store) (used time.Duration, known bool) {
	rows, err := s.readers.Query(background, "SELECT pid FROM pg_stat_activity")
	if err != nil {
		tb.Fatal(err)
	}
	pids, err := pgx.CollectRows(rows, pgx.RowTo[int])
	if err != nil {
		tb.Fatal(err)
	}
	for _, pid := range pids {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			continue // the process has exited
		}
		fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
		for _, field := range fields[11:13] { // utime and stime, in hundredths of a second
			n, err := strconv.Atoi(field)
			if err != nil {
				tb.Fatal(err)
			}
			used, known = used+time.Duration(n)*10*time.Millisecond, true
		}
	}
	return used, known
}

// baskets commits and returns n carts with five lines each.
func baskets(tb testing.TB, s *Store, n int) []*basket {
	all, changes := make([]*basket, n), make([]store.Change, n)
	for i := range all {
		b := newBasket()
		for line := range 5 {
			changes[i] = b.change(tb, func(e crdt.Event) *crdt.Delta {
				key := fmt.Sprintf("sku-%05d", line)
				d := e.Add(b.state, key, 1)
				e.WriteLine(d, key, "price", "1299", false)
				e.WriteLine(d, key, "title", "A title of 24 characters", false)
				return d
			})
		}
		all[i] = b
	}
	commit(tb, s, changes...)
	return all
}

// BenchmarkCommit commits adds to 10,000 carts of five lines. cpu-µs/add is this process's CPU time. The "stranger"
// variant clears the row cache, so that every row is read.
func BenchmarkCommit(b *testing.B) {
	s := open(b, pgtest.New(b), Options{})
	all := baskets(b, s, 10000)
	for _, size := range []int{1, 8, 64} {
		for _, mode := range []string{"author", "stranger"} {
			b.Run(fmt.Sprint(size, "/", mode), func(b *testing.B) {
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
					if mode == "stranger" {
						s.cache = rowCache{}
					}
					start := time.Now()
					commit(b, s, changes...)
					took = append(took, time.Since(start))
				}
				used := cpuTime(b) - begin
				b.StopTimer()
				slices.Sort(took)
				b.ReportMetric(float64(used.Microseconds())/float64(b.N*size), "cpu-µs/add")
				b.ReportMetric(float64(took[len(took)/2].Microseconds()), "p50-µs")
				b.ReportMetric(float64(took[len(took)*99/100].Microseconds()), "p99-µs")
			})
		}
	}
}

// BenchmarkFlush commits changed full states from a set of 20,000 carts of five lines. cpu-µs/row is this process's CPU
// time, and server-µs/row is the server's. The "stranger" variant clears the row cache, so that every row is read. The
// "new" variant commits carts that have no row.
func BenchmarkFlush(b *testing.B) {
	s := open(b, pgtest.New(b), Options{StatementTimeout: 10 * time.Second})
	all := baskets(b, s, 20000)
	for _, size := range []int{250, 1000, 4000} {
		for _, mode := range []string{"author", "stranger", "new"} {
			b.Run(fmt.Sprint(size, "/", mode), func(b *testing.B) {
				var used, took time.Duration
				next := 0
				server, known := serverCPUTime(b, s)
				b.ResetTimer()
				for range b.N {
					b.StopTimer()
					changes := make([]store.Change, size)
					for i := range changes {
						o := all[next%len(all)]
						next++
						changes[i] = o.add(b, "sku-00003")
						changes[i].Delta = nil
						if mode == "new" {
							changes[i].ID, changes[i].New = rules.NewID(), true
						}
					}
					if mode == "stranger" {
						s.cache = rowCache{}
					}
					b.StartTimer()
					start, begin := time.Now(), cpuTime(b)
					commit(b, s, changes...)
					took, used = took+time.Since(start), used+cpuTime(b)-begin
				}
				b.StopTimer()
				rows := float64(b.N * size)
				b.ReportMetric(rows/took.Seconds(), "rows/s")
				b.ReportMetric(float64(used.Microseconds())/rows, "cpu-µs/row")
				if known {
					after, _ := serverCPUTime(b, s)
					b.ReportMetric(float64((after-server).Microseconds())/rows, "server-µs/row")
				}
			})
		}
	}
}

// BenchmarkVersions lists the versions of 20,000 carts.
func BenchmarkVersions(b *testing.B) {
	s := open(b, pgtest.New(b), Options{})
	baskets(b, s, 20000)
	n := 0
	for b.Loop() {
		var after rules.ID
		for {
			page, err := s.Versions(b.Context(), after, rules.LastID, 4096)
			if err != nil {
				b.Fatal(err)
			}
			if len(page) == 0 {
				break
			}
			n += len(page)
			after = page[len(page)-1].ID
		}
	}
	b.ReportMetric(float64(n)/b.Elapsed().Seconds(), "carts/s")
}

// BenchmarkSeeding starts a Service on 100,000 stored carts. It indexes either all slots or a random subset, as when
// nodes share the slots.
func BenchmarkSeeding(b *testing.B) {
	s := open(b, pgtest.New(b), Options{})
	baskets(b, s, 100_000)
	for _, part := range []uint64{1, 2, 8} {
		b.Run(fmt.Sprintf("1 of %d", part), func(b *testing.B) {
			var own [64]uint64
			random := rand.New(rand.NewPCG(1, part))
			for i := range 4096 {
				if random.Uint64N(part) == 0 {
					own[i/64] |= 1 << (i % 64)
				}
			}
			for b.Loop() {
				service := cart.New(cart.Options{Store: unclosableStore{s}, Shared: s, FullIndex: true, Replicator: cart.NoPeers{}, Placed: true})
				service.Keep(own, [64]uint64{})
				for again := time.Tick(100 * time.Microsecond); !service.Indexed(); {
					<-again
				}
				if err := service.Close(b.Context()); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// unclosableStore is a store that stays open when its Service is closed.
type unclosableStore struct{ *Store }

func (unclosableStore) Close() error { return nil }

// BenchmarkPooler commits an add and loads the cart, alternating between a direct connection and PgBouncer.
func BenchmarkPooler(b *testing.B) {
	server := pgtest.Start(b)
	stores := []*Store{open(b, server.URL, Options{}), open(b, server.Bouncer(b, "pool_mode=transaction").URL("postgres"), Options{})}
	all := baskets(b, stores[0], 1000)
	var commits, loads [2]time.Duration
	for i := 0; b.Loop(); i++ {
		for route, s := range stores {
			o := all[(2*i+route)%len(all)]
			change := o.add(b, "sku-00003")
			start := time.Now()
			commit(b, s, change)
			committed := time.Now()
			if _, err := s.Load(b.Context(), o.id); err != nil {
				b.Fatal(err)
			}
			commits[route] += committed.Sub(start)
			loads[route] += time.Since(committed)
		}
	}
	b.ReportMetric(float64(commits[1])/float64(commits[0]), "commit-ratio")
	b.ReportMetric(float64(loads[1])/float64(loads[0]), "load-ratio")
}

func BenchmarkLoad(b *testing.B) {
	s := open(b, pgtest.New(b), Options{})
	all := baskets(b, s, 10000)
	for i := 0; b.Loop(); i++ {
		if _, err := s.Load(b.Context(), all[i*7919%len(all)].id); err != nil {
			b.Fatal(err)
		}
	}
}

var listedCarts = flag.Int("list.carts", 100_000, "number of carts to store for BenchmarkList")

// BenchmarkList reads pages of 100 from many carts of five lines. Half of the carts were written within one second, and
// the others over a month. The table starts with 0.1.0's schema, and index-s is how long listing is
// unavailable as a result.
func BenchmarkList(b *testing.B) {
	spans := []time.Duration{time.Second, rules.TimeToLive}
	url := pgtest.New(b)
	s := open(b, url, Options{StatementTimeout: time.Minute})
	state := baskets(b, s, 1)[0].state
	random := testutil.Rand(b)
	for i := range *listedCarts / 10_000 {
		commit(b, s, spread(random, *state, 10_000, spans[i%2])...)
	}
	_ = s.Close()
	execute(b, url, beforeLabels)
	begin := time.Now()
	s = open(b, url, Options{})
	for again := time.Tick(time.Second); s.Stats().Unlisted != nil; {
		<-again
	}
	indexed := time.Since(begin)
	for hourly := range slices.Chunk(spread(random, *state, maxHourly, spans[0]), 1000) { // the maximum that one store can make a page sort
		for i := range hourly {
			hourly[i].New = false
		}
		commit(b, s, hourly...)
	}
	server, known := serverCPUTime(b, s)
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
	if after, _ := serverCPUTime(b, s); known {
		b.ReportMetric((after-server).Seconds()*1000/float64(b.N), "server-ms/page")
	}
	b.ReportMetric(longest.Seconds()*1000, "max-ms")
	b.ReportMetric(indexed.Seconds(), "index-s")
}

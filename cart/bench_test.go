package cart

import (
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/offheap"
)

// fill starts a Service with n five-line carts, and returns their clients.
func fill(b testing.TB, n int) []*client {
	s := start(b, Options{Store: newNullStore(), Memory: 1 << 40})
	clients := make([]*client, n)
	for i := range clients {
		id, token, _, err := s.Create(b.Context(), Access{}, "EUR", fiveLines(i), store.Default)
		if err != nil {
			b.Fatal(err)
		}
		clients[i] = &client{b, s, id, token}
	}
	return clients
}

// BenchmarkAdd measures adds to resident carts, round-robin, with a store that commits instantly. A lone add waits for
// the committer, while parallel adds share a commit.
func BenchmarkAdd(b *testing.B) {
	const carts = 10_000
	add := func(b *testing.B, c *client, i int) {
		q := Request{Cart: c.id, Access: c.access(), Steps: []rules.Step{{Command: addN("SKU-0002", 1)}}}
		if i/carts%50 == 49 { // collapse the line's entries, so that they do not grow without bound
			q.Steps[0].Command = setN("SKU-0002", 1)
		}
		if _, err := c.s.Execute(b.Context(), &q); err != nil {
			b.Fatal(err)
		}
	}
	b.Run("alone", func(b *testing.B) {
		clients := fill(b, carts)
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			add(b, clients[i%carts], i)
		}
	})
	b.Run("parallel", func(b *testing.B) {
		clients := fill(b, carts)
		var next atomic.Int64
		b.SetParallelism(16)
		b.ReportAllocs()
		b.ResetTimer()
		b.RunParallel(func(p *testing.PB) {
			for p.Next() {
				i := int(next.Add(1))
				add(b, clients[i%carts], i)
			}
		})
	})
}

// BenchmarkAddToLines measures an add to a cart with many lines, without rendering a response.
func BenchmarkAddToLines(b *testing.B) {
	for _, lines := range []int{5, 1000} {
		b.Run(fmt.Sprint(lines), func(b *testing.B) {
			const carts = 100
			clients := fill(b, carts)
			for _, c := range clients {
				for from := 5; from < lines; from += rules.MaxOperations {
					var steps []rules.Step
					for k := from; k < min(lines, from+rules.MaxOperations); k++ {
						steps = append(steps, rules.Step{Command: addN(fmt.Sprintf("SKU-%04d", k), 1)})
					}
					if _, err := c.s.Execute(b.Context(), &Request{Cart: c.id, Access: c.access(), Steps: steps}); err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				q := Request{Cart: clients[i%carts].id, Access: clients[i%carts].access(), Steps: []rules.Step{{Command: addN("SKU-0002", 1)}}}
				if i/carts%50 == 49 {
					q.Steps[0].Command = setN("SKU-0002", 1)
				}
				if _, err := clients[i%carts].s.Execute(b.Context(), &q); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkRead measures a read of a resident cart, including the check of its token.
func BenchmarkRead(b *testing.B) {
	const carts = 10_000
	clients := fill(b, carts)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		c := clients[i%carts]
		if _, err := c.s.Read(b.Context(), c.id, c.access(), nil); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkView measures building the view of a five-line cart, and encoding and parsing its context.
func BenchmarkView(b *testing.B) {
	clients := fill(b, 1)
	state := clients[0].read()
	var v rules.View
	b.Run("read", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			v.Read(clients[0].id, state, rules.DefaultLimits)
		}
	})
	b.Run("context", func(b *testing.B) {
		text := make([]byte, 0, 128)
		b.ReportAllocs()
		for b.Loop() {
			text = v.AppendContext(text[:0], rules.DefaultContextSize)
		}
	})
	b.Run("parse context", func(b *testing.B) {
		text := string(v.AppendContext(nil, rules.DefaultContextSize))
		b.ReportAllocs()
		for b.Loop() {
			if _, err := rules.ParseContext(v.ID, text); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// memoryInUse returns the bytes of live heap objects plus the off-heap bytes of idle carts.
func memoryInUse() int64 {
	var m runtime.MemStats
	for range 3 { // one cycle each for garbage, the objects that it kept alive, and pooled objects
		runtime.GC()
	}
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc) + offheap.Mapped()
}

// measured is a cart's real memory use and the Service's estimate of it, in bytes.
type measured struct{ real, estimate float64 }

// measureCarts creates n carts, applies requests(i) to cart i, and returns the average memory per cart: after the
// writes, while idle, and after waking.
func measureCarts(t testing.TB, n int, requests func(i int) []Request) (written, idle, woken measured) {
	s := start(t, Options{Store: newNullStore(), Memory: 1 << 40})
	clients := make([]client, n)
	empty := memoryInUse()
	measure := func() measured {
		return measured{float64(memoryInUse()-empty) / float64(n), float64(s.Stats().Memory) / float64(n)}
	}
	for i := range clients {
		id, token, _, err := s.Create(t.Context(), Access{}, "EUR", nil, store.Default)
		if err != nil {
			t.Fatal(err)
		}
		clients[i] = client{t, s, id, token}
		for _, q := range requests(i) {
			clients[i].request(q)
		}
	}
	written = measure()
	makeAllIdle(s)
	idle = measure()
	for i := range clients {
		clients[i].read()
	}
	s.table.Inspect().TendIdle() // compacts the off-heap logs
	woken = measure()
	runtime.KeepAlive(clients)
	return written, idle, woken
}

// BenchmarkResidentMemory measures the memory of a five-line cart after its writes, while idle, and after waking. It
// also reports the Service's estimate.
func BenchmarkResidentMemory(b *testing.B) {
	const carts = 20_000
	for _, state := range []string{"written", "resting", "woken"} {
		b.Run(state, func(b *testing.B) {
			for b.Loop() {
				written, idle, woken := measureCarts(b, carts, func(i int) []Request { return []Request{{Steps: fiveLines(i)}} })
				m := map[string]measured{"written": written, "resting": idle, "woken": woken}[state]
				b.ReportMetric(m.real, "B/cart")
				b.ReportMetric(m.estimate, "estimated-B/cart")
			}
		})
	}
}

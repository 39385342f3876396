package gossip

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/gossip/replication"
)

// machine drives a Core from several goroutines, as Node does.
type machine struct {
	*replication.Core
	changes atomic.Int64
	start   uint64
	carts   *words
	jobs    map[uint64]chan func(context.Context)
	wake    map[uint64]chan struct{}
	in      map[uint64]chan []byte
}

// TestConcurrentUse calls a Core from many goroutines while links go up and down. It exists for the race detector,
// which skips package replication because the tests there are single-threaded.
func TestConcurrentUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes, changes = 3, 300
		ctx, stop := context.WithCancel(t.Context())
		var all, writers sync.WaitGroup
		var machines [nodes + 1]*machine
		var held atomic.Int64
		for start := uint64(1); start <= nodes; start++ {
			machines[start] = newMachine(start, nodes)
		}
		for _, m := range machines[1:] {
			for start := range uint64(nodes + 1) {
				all.Go(func() { m.runJobs(ctx, start) })
				if start != 0 && start != m.start {
					all.Go(func() { m.runWriter(ctx, machines[start]) })
					all.Go(func() { m.runReader(ctx, start) })
				}
			}
			all.Go(func() {
				for ctx.Err() == nil {
					time.Sleep(5 * time.Millisecond)
					for _, stale := range m.Tick() {
						reconnect(t, m, machines[stale])
					}
					m.Status()
				}
			})
			for range 2 {
				writers.Go(func() {
					for n := range changes {
						m.change(cartID(n%20), &held)
						m.Mark(cartID(n%20), []byte("mark"))
						m.Fetch(cartID(n%20), false, func([][]byte, bool) {})
						if n%10 == 0 {
							time.Sleep(time.Millisecond)
						}
					}
				})
			}
		}
		for a := range uint64(nodes + 1) {
			for b := range a {
				if b > 0 {
					reconnect(t, machines[a], machines[b])
				}
			}
		}
		writers.Go(func() { // a flapping link, which loses the frames in flight
			for range 10 {
				time.Sleep(3 * time.Millisecond)
				reconnect(t, machines[1], machines[2])
			}
		})
		writers.Wait()
		synctest.Sleep(10 * time.Second)
		stop()
		all.Wait()
		for _, m := range machines[2:] {
			if *m.carts.Digests() != *machines[1].carts.Digests() {
				t.Errorf("the digests of nodes %d and 1 differ", m.start)
			}
		}
		if n := held.Load(); n == 0 || n > nodes*2*changes*(nodes-1) {
			t.Errorf("got %d acknowledgements, want between 1 and one per delta and peer", n)
		}
	})
}

func newMachine(start uint64, nodes int) *machine {
	m := &machine{
		start: start, carts: newWords(), jobs: map[uint64]chan func(context.Context){},
		wake: map[uint64]chan struct{}{}, in: map[uint64]chan []byte{},
	}
	for peer := range uint64(nodes + 1) {
		m.jobs[peer] = make(chan func(context.Context), 100_000)
		m.wake[peer] = make(chan struct{}, 1)
		m.in[peer] = make(chan []byte, 1000)
	}
	m.Core = replication.NewCore(replication.CoreOptions{
		Self: memberOf(start), Carts: m.carts, Replicas: 3, Tolerate: 1, Logger: slog.New(slog.DiscardHandler),
		Now: time.Now, Rand: rand.New(rand.NewPCG(1, start)),
		Spawn: func(peer uint64, job func(context.Context)) { m.jobs[peer] <- job },
		Wake: func(peer uint64) {
			select {
			case m.wake[peer] <- struct{}{}:
			default:
			}
		},
	})
	return m
}

var reconnecting sync.Mutex

func reconnect(t *testing.T, a, b *machine) {
	reconnecting.Lock()
	defer reconnecting.Unlock()
	a.Down(b.start, nil)
	b.Down(a.start, nil)
	a.drain(b.start)
	b.drain(a.start)
	for _, pair := range [][2]*machine{{a, b}, {b, a}} {
		if err := pair[0].Up(memberOf(pair[1].start), replication.MaxWire); err != nil {
			t.Error(err)
		}
	}
}

func memberOf(start uint64) replication.Member {
	return replication.Member{Start: start, GossipAddr: hosts[start-1] + ":7946", State: replication.Active}
}

func (m *machine) change(id [16]byte, held *atomic.Int64) {
	word := fmt.Appendln(nil, m.start, m.changes.Add(1))
	m.carts.add(id, word)
	m.Replicate(id, word, func(uint64) { held.Add(1) })
}

func (m *machine) runJobs(ctx context.Context, peer uint64) {
	for {
		select {
		case job := <-m.jobs[peer]:
			job(ctx)
		case <-ctx.Done():
			return
		}
	}
}

func (m *machine) runWriter(ctx context.Context, to *machine) {
	again := time.NewTimer(time.Hour)
	defer again.Stop()
	for {
		select {
		case <-m.wake[to.start]:
		case <-again.C:
		case <-ctx.Done():
			return
		}
		for {
			frame, wait := m.Next(to.start, nil)
			if wait > 0 {
				again.Reset(wait)
			}
			if len(frame) == 0 {
				break
			}
			select {
			case to.in[m.start] <- frame:
			case <-ctx.Done():
				return
			}
		}
	}
}

func (m *machine) runReader(ctx context.Context, from uint64) {
	for {
		select {
		case frame := <-m.in[from]:
			_ = m.Receive(from, frame) // a late frame from an earlier link causes an error or a stale link
		case <-ctx.Done():
			return
		}
	}
}

func (m *machine) drain(from uint64) {
	for {
		select {
		case <-m.in[from]:
		default:
			return
		}
	}
}

package harness

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"cartd/internal/base/retry"
)

// writerInterval is the shortest time between two writes of one client of [Writers].
const writerInterval = time.Second

// Outcomes counts writes by their outcome.
type Outcomes map[Outcome]int

// Failed returns the number of writes that were not acknowledged.
func (all Outcomes) Failed() (n int) {
	for _, count := range all {
		n += count
	}
	return n - all[Acknowledged]
}

// Writers are clients that keep writing whatever the responses, as imports and integrations do.
type Writers struct {
	cancel    context.CancelFunc
	clients   errgroup.Group
	finishing atomic.Bool

	mu       sync.Mutex
	outcomes Outcomes
}

// StartWriters starts clients that each stay at one node, and make up to the given number of attempts for each write.
func (f *Filler) StartWriters(nodes []string, clients, attempts int) *Writers {
	ctx, cancel := context.WithCancel(f.t.Context())
	w := &Writers{cancel: cancel, outcomes: make(Outcomes)}
	f.t.Cleanup(func() { _ = w.clients.Wait() }) // only Finish requires the clients to succeed

	for i := range clients {
		node := nodes[i%len(nodes)]
		delay := writerInterval * time.Duration(i) / time.Duration(clients)
		write := func() Outcome { return f.writeAny(ctx, node, attempts) }
		w.clients.Go(func() error { return w.run(ctx, node, delay, write) })
	}
	return w
}

// writeAny creates a cart, or adds a line to an active one. It favors long carts, whose copies take the most memory.
func (f *Filler) writeAny(ctx context.Context, node string, attempts int) Outcome {
	switch percentile := f.intN(100); {
	case percentile < 5:
		_, outcome := f.create(ctx, node, shortCartLines, attempts)
		return outcome
	case percentile < 25:
		return f.add(ctx, node, f.pick(f.short), 1, attempts)
	default:
		return f.add(ctx, node, f.pick(f.long), 1, attempts)
	}
}

// run is the loop of one client, which begins after delay.
func (w *Writers) run(ctx context.Context, node string, delay time.Duration, write func() Outcome) error {
	var outcome Outcome
	for retry.Sleep(ctx, delay) {
		began := time.Now()
		finishing := w.finishing.Load()
		outcome = write()

		w.mu.Lock()
		w.outcomes[outcome]++
		w.mu.Unlock()

		if finishing && outcome == Acknowledged {
			return nil
		}
		delay = writerInterval - time.Since(began)
	}
	return fmt.Errorf("writes at %s have not resumed; last outcome: %s", node, outcome)
}

// Outcomes returns the outcomes so far.
func (w *Writers) Outcomes() Outcomes {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.outcomes)
}

// Finish stops each client once a new write of that client is acknowledged. It returns an error if ctx is done first.
func (w *Writers) Finish(ctx context.Context) error {
	stop := context.AfterFunc(ctx, w.cancel)
	defer stop()

	w.finishing.Store(true)
	return w.clients.Wait()
}

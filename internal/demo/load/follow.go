package load

import (
	"net/http"
	"sync"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/cartload/cartclient"
)

const (
	followEvery = 250 * time.Millisecond // minimum time between two followed writes
	// followFor limits the wait for a region. A longer delay is a partition, not replication lag.
	followFor = 5 * time.Second
	// followPollInterval is the pause before asking a region again for a write that it has not shown yet.
	followPollInterval = 5 * time.Millisecond
)

// follow measures how soon the other regions show a write that was just acknowledged. It does nothing if another write
// is being followed or was followed within followEvery. It reads with the shopper's Cart-Context, so a node responds as
// soon as it has the write.
func (l *Load) follow(c *cart, region int) {
	began := time.Now()
	last := l.followed.Load()
	if began.UnixNano()-last < int64(followEvery) || !l.followed.CompareAndSwap(last, began.Add(followFor).UnixNano()) {
		return
	}
	q := c.request(http.MethodGet, "")
	q.Context = c.context
	l.visits.Go(func() {
		defer func() { l.followed.Store(time.Now().UnixNano()) }()
		var asking sync.WaitGroup
		for to := range l.regions {
			if to != region && l.linked(region, to) {
				asking.Go(func() { l.await(q, to, began) })
			}
		}
		asking.Wait()
	})
}

// await polls a region until it can serve the context in q, and records the time since began.
func (l *Load) await(q cartclient.Request, region int, began time.Time) {
	for time.Since(began) < followFor && l.stopping.Err() == nil {
		if node := l.readyNode(region); node >= 0 {
			if a, err := l.send(l.stopping, node, q); err == nil && a.status == http.StatusOK {
				now := time.Now()
				l.converged.record(now, now.Sub(began))
				return
			}
		}
		retry.Sleep(l.stopping, followPollInterval)
	}
}

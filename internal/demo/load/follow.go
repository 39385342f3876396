package load

import (
	"net/http"
	"sync"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/cartload/cartclient"
)

const (
	followEvery = 250 * time.Millisecond // one write, at most
	// followFor is how long a region is awaited. What takes longer is no lag but a partition.
	followFor = 5 * time.Second
	// askAgain is when a region is asked again that has not seen a write.
	followPollInterval = 5 * time.Millisecond
)

// follow measures how soon the other regions show what a shopper was just told, unless another write is being followed or
// was a moment ago. A node that is asked with the shopper's Cart-Context answers as soon as it can show that.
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

// await asks a region until it shows what a request tells of.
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

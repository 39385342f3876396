package demo

import (
	"context"
	"sync"
	"time"

	"cartd/internal/demo/network"
)

const (
	pulseEvery = 500 * time.Millisecond
	rateOver   = 4 // number of sampling intervals that rates are averaged over
)

// pulse samples the traffic periodically, and notifies watchers whenever the cluster's state may have changed.
type pulse struct {
	mu      sync.Mutex
	samples []sample
	next    chan struct{} // closed at the next beat
}

// sample holds the cumulative traffic of each link at one time, keyed by source and destination node.
type sample struct {
	at      time.Time
	traffic map[[2]string]network.Traffic
}

// rate is a link's traffic per second.
type rate struct{ messages, bytes float64 }

func newPulse() *pulse { return &pulse{next: make(chan struct{})} }

// run takes a sample and beats every pulseEvery, until ctx ends.
func (p *pulse) run(ctx context.Context, measure func() map[[2]string]network.Traffic) {
	ticker := time.NewTicker(pulseEvery)
	defer ticker.Stop()
	for {
		s := sample{time.Now(), measure()}
		p.mu.Lock()
		p.samples = append(p.samples[max(0, len(p.samples)-rateOver):], s)
		p.mu.Unlock()
		p.beat()
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// beat wakes all watchers.
func (p *pulse) beat() {
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.next)
	p.next = make(chan struct{})
}

// wait returns a channel that is closed at the next beat.
func (p *pulse) wait() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.next
}

// rate returns a link's average traffic over the recent samples.
func (p *pulse) rate(link [2]string) rate {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.samples) < 2 {
		return rate{}
	}
	first, last := p.samples[0], p.samples[len(p.samples)-1]
	seconds := last.at.Sub(first.at).Seconds()
	return rate{
		messages: float64(last.traffic[link].Messages-first.traffic[link].Messages) / seconds,
		bytes:    float64(last.traffic[link].Bytes-first.traffic[link].Bytes) / seconds,
	}
}

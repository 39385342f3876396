package backend

import (
	"context"
	"sync/atomic"
	"time"
)

// slots limits the calls of one kind to an endpoint.
type slots struct {
	endpoint *endpoint
	maxCalls int64 // in flight or waiting
	calls    atomic.Int64
	requests chan struct{} // has one element for each request in flight
}

func newSlots(e *endpoint, maxRequests int, maxCalls int64) *slots {
	return &slots{endpoint: e, maxCalls: maxCalls, requests: make(chan struct{}, maxRequests)}
}

// acquire takes a slot, which the caller must release. If all are taken, it waits up to a quarter of the endpoint's timeout.
func (s *slots) acquire(ctx context.Context) (err error) {
	defer func() {
		if err != nil {
			s.calls.Add(-1)
		}
	}()
	if s.calls.Add(1) > s.maxCalls {
		return s.endpoint.shed()
	}
	select {
	case s.requests <- struct{}{}:
		return nil
	case <-time.After(s.endpoint.opts.Timeout / 4):
		return s.endpoint.shed()
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *slots) release() {
	<-s.requests
	s.calls.Add(-1)
}

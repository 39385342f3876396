package metrics

import "cartd/internal/ops/status"

var (
	mOverloaded = describe("overloaded", "Whether the node is refusing requests because they would wait longer than --max-queue-delay.")
	mQueueDelay = describe("queue_delay_seconds", "Latest measurement of how long requests wait for a processor.")
	mShed       = describe("requests_shed_total", "Requests refused because of --max-queue-delay, by priority: read, write or opening.", "priority")
)

func (e emitter) overload(o *status.Overload) {
	if o == nil {
		return
	}
	e.gauge(mOverloaded, boolValue(o.Overloaded))
	e.gauge(mQueueDelay, o.QueueDelay)
	for priority, n := range o.Refused {
		e.counter(mShed, float64(n), priority)
	}
}

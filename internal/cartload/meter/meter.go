package meter

import (
	"cmp"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/display"
	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/result"
)

// meter collects a load's measurements once per second.
type meter struct {
	Load
	recorder *driver.Recorder
	lags     *Lags       // convergence lag of a concurrent verification; may be nil
	logs     *Logs       // may be nil
	giveUp   func(error) // stops the load
	lost     string      // the condition that stopped the load, if any
	began    time.Time
	took     time.Duration

	total   *driver.Tally
	seconds []result.Second
	settled atomic.Int64 // requests finished or dropped so far
	last    atomic.Pointer[result.Second]
}

func newMeter(l Load) *meter {
	m := &meter{recorder: driver.NewRecorder(result.Kinds), Load: l, began: time.Now()}
	m.total = m.recorder.Take()
	m.last.Store(new(result.Second))
	return m
}

// start collects measurements in the background until stop is called.
func (m *meter) start() (stop func()) {
	m.began = time.Now()
	ticker := time.NewTicker(time.Second)
	stopping := make(chan struct{})
	var collecting sync.WaitGroup
	collecting.Go(func() {
		for {
			select {
			case <-ticker.C:
				m.collect()
				m.stopIfHopeless()
			case <-stopping:
				return
			}
		}
	})
	return func() {
		ticker.Stop()
		close(stopping)
		collecting.Wait()
		m.collect()
	}
}

func (m *meter) collect() {
	t := m.recorder.Take()
	m.total.Add(t)
	m.settled.Store(m.total.Requests())
	before := m.took
	m.took = time.Since(m.began)
	all := t.All()
	d := result.NewDistribution(all)
	s := result.Second{
		Until: m.took.Seconds(), Took: (m.took - before).Seconds(), Answered: t.Answered, Failed: t.Failed(), Problems: t.Problems,
		Latency: d.Latency, Histogram: d.Histogram,
	}
	var lags *hdrhistogram.Histogram
	if m.lags != nil {
		lags = m.lags.take()
		lag := result.Summarize(lags)
		s.Convergence = &lag
	}
	if m.logs != nil {
		m.logs.write(Interval{
			Time: m.began.Add(before).UTC(), Seconds: s.Took, Answered: s.Answered, Rate: s.Rate(), Failed: s.Failed, Problems: s.Problems,
			Latency: s.Latency, Convergence: s.Convergence, latencies: all, lags: lags,
		})
	}
	m.seconds = append(m.seconds, s)
	m.last.Store(&s)
}

// stopIfHopeless stops the load if one of its conditions can no longer hold.
func (m *meter) stopIfHopeless() {
	maxRequests, seconds := m.Schedule.MaxRequests(), m.Schedule.Duration().Seconds()
	if m.Closed {
		maxRequests, seconds = cmp.Or(float64(m.Schedule.Count), math.Inf(1)), min(seconds, m.took.Seconds())
	}
	for _, c := range m.While {
		if m.lost == "" && c.Lost(m.total, maxRequests, seconds) {
			m.lost = c.Text
			m.giveUp(fmt.Errorf("%s %w", c.Text, errCannotHold))
		}
	}
}

// unit returns the unit of the values that Position returns.
func (m *meter) unit() string {
	switch {
	case m.Carts != nil:
		return "carts"
	case m.Schedule.Count > 0:
		return "requests"
	}
	return "s"
}

func (m *meter) Position() (done, all int64) {
	if m.Carts != nil {
		return m.Carts()
	}
	if m.Schedule.Count > 0 {
		return m.settled.Load(), m.Schedule.Count
	}
	d := m.Schedule.Duration()
	return int64(min(time.Since(m.began), d).Seconds()), int64(d.Seconds())
}

// Text summarizes the last second in one line.
func (m *meter) Text() string {
	s := m.last.Load()
	done, all := m.Position()
	text := fmt.Sprintf("%s of %s %s, %s/s, p50 %.2f ms, p99 %.2f ms, %s failed", display.Thousands(done), display.Thousands(all),
		m.unit(), display.Thousands(int64(s.Rate())), s.Latency.P50, s.Latency.P99, display.Thousands(s.Failed))
	if m.Title != "" {
		text = m.Title + ": " + text
	}
	return text
}

func (m *meter) Details() []string {
	s := m.last.Load()
	lines := []string{fmt.Sprintf("  p90 %.2f ms, p99.9 %.2f ms, max %.2f ms", s.Latency.P90, s.Latency.P999, s.Latency.Max)}
	if s.Failed > 0 {
		lines = append(lines, "  failed: "+display.Breakdown(s.Problems))
	}
	if m.lags != nil {
		lines = append(lines, "  "+m.lags.Text())
	}
	return lines
}

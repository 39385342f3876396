package overload

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// crowd is a shedder whose samples come from the test, with requests that wait in it.
type crowd struct {
	*Shedder
	logs              bytes.Buffer
	admitted, refused atomic.Int64
}

func newCrowd() *crowd {
	c := new(crowd)
	c.Shedder = &Shedder{report: report{log: slog.New(slog.NewTextHandler(&c.logs, nil))}, queue: queue{maxDelay: target}}
	return c
}

func (c *crowd) send(n int, p Priority) {
	for range n {
		go func() {
			if c.Decide(Request{Priority: p, MayWait: true, Patient: true}).Admitted {
				c.admitted.Add(1)
			} else {
				c.refused.Add(1)
			}
		}()
	}
	synctest.Wait()
}

func (c *crowd) sample(delay time.Duration, ahead int64) {
	synctest.Sleep(delay + busyInterval)
	c.observe(sample{at: time.Now(), delay: delay, ahead: ahead})
	synctest.Wait()
}

func (c *crowd) congest() { c.sample(target+time.Millisecond, 2*minQueue) }

func TestBurstIsDeferred(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd()
		c.congest()
		c.send(500, Read)
		c.send(500, Write)
		if got := c.admitted.Load(); got != 0 {
			t.Fatalf("%d requests did not wait", got)
		}
		admits := func(p Priority, mayWait bool) bool { return c.Decide(Request{Priority: p, MayWait: mayWait}).Admitted }
		if !admits(Opening, true) || !admits(Essential, true) || !admits(Read, false) {
			t.Error("a request that may not wait was refused")
		}
		c.sample(target, 0)
		if got := c.admitted.Load(); got == 0 || got > minQueue {
			t.Errorf("the first batch has %d requests", got)
		}
		for range 10 {
			c.sample(0, 0)
		}
		if c.admitted.Load() != 1000 || c.logs.Len() > 0 {
			t.Errorf("%d requests were admitted and %d refused, with this log:\n%s", c.admitted.Load(), c.refused.Load(), &c.logs)
		}
	})
}

func TestOverloadIsSummarized(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd()
		const sent = 20
		rounds := 0
		for began := time.Now(); time.Since(began) < 25*time.Second; rounds++ {
			c.sample(2*target, 2*minQueue)
			c.send(sent, Read)
			if !c.Decide(Request{Priority: Essential, MayWait: true}).Admitted {
				t.Fatal("an essential request was refused")
			}
		}
		if s := c.Stats(); !s.Overloaded || s.Shares[Read] == 0 || s.Refused[Read] != c.refused.Load() || s.Refused[Read] == 0 {
			t.Errorf("got %+v after %d refusals", s, c.refused.Load())
		}
		for range 3 * summaryInterval / busyInterval {
			c.sample(0, 0)
		}
		if ended := c.admitted.Load() + c.refused.Load(); ended != int64(rounds*sent) || c.Stats().Overloaded {
			t.Errorf("%d of %d requests have ended; %+v", ended, rounds*sent, c.Stats())
		}
		logs := c.logs.String()
		for message, want := range map[string]int{"\n": 5, "overloaded; refusing": 1, "refused requests": 3, "no longer overloaded": 1} {
			if got := strings.Count(logs, message); got != want {
				t.Errorf("got %q %d times, want %d:\n%s", message, got, want, logs)
			}
		}
	})
}

func TestWaitingIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd()
		c.congest()
		c.send(maxWaiting+1, Write)
		if got := c.refused.Load(); got != 1 {
			t.Errorf("%d requests were refused at once, want 1", got)
		}

		synctest.Sleep(MaxDelay) // without a probe, so this is a pause
		c.congest()
		batch := c.admitted.Load()
		if got := c.refused.Load(); got != 1 || batch > minQueue {
			t.Errorf("after a pause, %d requests were refused and %d admitted, want 1 and one batch", got, batch)
		}

		synctest.Sleep(MaxDelay)
		c.congest()
		if got := c.refused.Load(); got != maxWaiting+1-batch {
			t.Errorf("%d requests were refused after another %v, want all but the first %d", got, MaxDelay, batch)
		}
	})
}

func TestProbeCountsTheRequestsAhead(t *testing.T) {
	var requests atomic.Int64
	requests.Store(7)
	p, err := newProbe(&requests)
	if err != nil {
		t.Fatal(err)
	}
	if s, err := p.measure(time.Millisecond); err != nil || s.ahead != 0 || s.delay < 0 || s.late < 0 {
		t.Errorf("got %+v, %v", s, err)
	}
	if err := p.close(); err != nil {
		t.Fatal(err)
	}
	if _, err := p.measure(time.Hour); err == nil {
		t.Error("a closed probe has measured")
	}
}

func TestStopAdmitsWaitingRequests(t *testing.T) {
	s, err := New(target, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s.observe(sample{at: time.Now(), delay: 2 * target, ahead: 2 * minQueue})
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if !s.Decide(Request{Priority: Read, MayWait: true}).Admitted {
			t.Error("the request was refused")
		}
	})
	running.Go(func() { s.Run(ctx) })
	stop()
	running.Wait()
}

package driver

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// pipes is an in-memory listener, which works with synctest's fake clock.
type pipes struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

func (p *pipes) Addr() net.Addr { return &net.UnixAddr{} }

func (p *pipes) dial(context.Context, string, string) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case p.conns <- there:
		return here, nil
	case <-p.closed:
		return nil, errors.New("connection refused")
	}
}

// get requests "/" and converts the response into an Outcome.
func get(c *Client) Outcome {
	switch a, err := c.Do(Request{Method: "GET", Path: "/"}); {
	case err != nil:
		return Outcome{Problem: "no answer"}
	case a.Status != http.StatusOK:
		return Outcome{Problem: http.StatusText(a.Status)}
	}
	return Outcome{}
}

// load calls run with workers that are connected to handler, and returns the measurements. Call it inside a synctest
// bubble.
func load(t *testing.T, connections int, handler http.HandlerFunc, run func([]Worker, *Recorder)) *Tally {
	t.Helper()
	p := &pipes{conns: make(chan net.Conn), closed: make(chan struct{})}
	server := &http.Server{Handler: handler}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(p) })
	var clients []*Client
	var workers []Worker
	for range connections {
		c := NewClient(&url.URL{Scheme: "http", Host: "server"}, time.Second)
		c.Dial = p.dial
		clients = append(clients, c)
		workers = append(workers, func(uint64) Outcome { return get(c) })
	}
	r := NewRecorder(1)
	run(workers, r)
	for _, c := range clients {
		c.Close()
	}
	server.Close()
	serving.Wait()
	return r.Take()
}

func even(rate float64, d time.Duration) Schedule {
	return Schedule{Stages: []Stage{{rate, rate, d}}}
}

// The server takes 1 ms per request, but stalls once for half a second. The latencies must include the wait of the
// requests that became due during the stall.
func TestStallsAreSeen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int64
		got := load(t, 1, func(http.ResponseWriter, *http.Request) {
			time.Sleep(time.Millisecond)
			if n.Add(1) == 500 {
				time.Sleep(500 * time.Millisecond)
			}
		}, func(workers []Worker, r *Recorder) {
			if err := OpenWith(t.Context(), workers, even(100, 10*time.Second).Arrivals(), time.Minute, r, time.Sleep); err != nil {
				t.Error(err)
			}
		})
		if got.Answered != 1000 || got.Failed() != 0 {
			t.Errorf("%d answered, %v", got.Answered, got.Problems)
		}
		// 50 of the 1,000 requests became due during the stall, and 6 more while the backlog drained.
		if p99, p90 := got.All().ValueAtPercentile(99), got.All().ValueAtPercentile(90); p99 < 400_000 || p90 > 2000 {
			t.Errorf("from when they were due: p90 %d µs, p99 %d µs", p90, p99)
		}
		if p99, most := got.FromSend.ValueAtPercentile(99), got.FromSend.Max(); p99 > 2000 || most < 500_000 {
			t.Errorf("from the sending: p99 %d µs, the longest %d µs", p99, most)
		}
		if queued := got.Queued.ValueAtPercentile(99); queued < 400_000 || got.Lag.Max() > 1 {
			t.Errorf("p99 of the wait for a worker %d µs, late by up to %d µs", queued, got.Lag.Max())
		}
	})
}

// Requests that wait too long for a connection are dropped, and still count in the latencies.
func TestDrops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		got := load(t, 2, func(http.ResponseWriter, *http.Request) { time.Sleep(100 * time.Millisecond) }, func(workers []Worker, r *Recorder) {
			if err := OpenWith(t.Context(), workers, even(100, 10*time.Second).Arrivals(), 500*time.Millisecond, r, time.Sleep); err != nil {
				t.Error(err)
			}
		})
		if got.Answered < 200 || got.Answered > 212 || got.Failed() != 1000-got.Answered || got.Requests() != 1000 {
			t.Errorf("%d answered, %d dropped", got.Answered, got.Failed())
		}
		if p50 := got.All().ValueAtPercentile(50); p50 < 490_000 {
			t.Errorf("p50 %d µs", p50)
		}
		if took := time.Since(began); took > 11*time.Second {
			t.Errorf("it took %v", took)
		}
	})
}

// Failed requests count in the overall latencies, and successes are also recorded separately.
func TestFailuresAndLatency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n atomic.Int64
		got := load(t, 20, func(w http.ResponseWriter, q *http.Request) {
			switch n.Add(1) % 10 {
			case 0:
				<-q.Context().Done() // wait for the client to time out
			case 1, 2, 3, 4, 5:
				w.WriteHeader(http.StatusServiceUnavailable)
			default:
				time.Sleep(10 * time.Millisecond)
			}
		}, func(workers []Worker, r *Recorder) {
			if err := OpenWith(t.Context(), workers, even(10, 10*time.Second).Arrivals(), time.Minute, r, time.Sleep); err != nil {
				t.Error(err)
			}
		})
		if got.Answered != 40 || got.Problems["no answer"] != 10 || got.Problems["Service Unavailable"] != 50 {
			t.Errorf("%d answered, %v", got.Answered, got.Problems)
		}
		if all := got.All(); all.TotalCount() != 100 || got.Successes.Min() < 9990 || all.ValueAtPercentile(95) < 990_000 {
			t.Errorf("%d latencies from %d µs, p95 %d µs", all.TotalCount(), got.Successes.Min(), all.ValueAtPercentile(95))
		}
	})
}

func TestClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := load(t, 4, func(http.ResponseWriter, *http.Request) { time.Sleep(10 * time.Millisecond) }, func(workers []Worker, r *Recorder) {
			if err := Closed(t.Context(), workers, 10*time.Second, r); err != nil {
				t.Error(err)
			}
		})
		if got.Answered != 4000 || got.All().ValueAtPercentile(99) > 11_000 {
			t.Errorf("%d answered", got.Answered)
		}
	})
}

// A load ends as soon as all workers have run out of requests, and records every request.
func TestNothingLeft(t *testing.T) {
	for name, run := range map[string]func(context.Context, []Worker, *Recorder) error{
		"open": func(ctx context.Context, workers []Worker, r *Recorder) error {
			return OpenWith(ctx, workers, even(100, 1000*time.Hour).Arrivals(), time.Minute, r, time.Sleep)
		},
		"closed": func(ctx context.Context, workers []Worker, r *Recorder) error {
			return Closed(ctx, workers, 1000*time.Hour, r)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				var workers []Worker
				for i := range 4 {
					left := 10 * i // this worker's remaining requests
					workers = append(workers, func(uint64) Outcome {
						if left == 0 {
							return Outcome{End: true}
						}
						left--
						time.Sleep(10 * time.Millisecond)
						return Outcome{}
					})
				}
				r := NewRecorder(1)
				if err := run(t.Context(), workers, r); err != nil {
					t.Error(err)
				}
				if got := r.Take(); got.Answered != 60 || got.Failed() != 0 || time.Since(began) > time.Second {
					t.Errorf("%d answered, %d failed, in %v", got.Answered, got.Failed(), time.Since(began))
				}
			})
		})
	}
}

// Canceling the context ends a load immediately, even during a long gap between requests.
func TestInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stop := errors.New("stop")
		ctx, cancel := context.WithCancelCause(t.Context())
		began := time.Now()
		time.AfterFunc(10*time.Second, func() { cancel(stop) })
		got := load(t, 1, func(http.ResponseWriter, *http.Request) {}, func(workers []Worker, r *Recorder) {
			if err := OpenWith(ctx, workers, even(0.01, time.Hour).Arrivals(), time.Minute, r, time.Sleep); !errors.Is(err, stop) {
				t.Error(err)
			}
		})
		if took := time.Since(began); took != 10*time.Second || got.Answered != 1 {
			t.Errorf("%d requests in %v", got.Answered, took)
		}
	})
}

// The alarm never wakes early, whatever its previous setting was.
func TestSleep(t *testing.T) {
	alarm, err := newAlarm()
	if err != nil {
		t.Fatal(err)
	}
	defer alarm.close()
	for i := range 300 {
		d := time.Duration(i%7) * 100 * time.Microsecond
		began := time.Now()
		alarm.sleep(d)
		if took := time.Since(began); took < d {
			t.Errorf("%v instead of %v", took, d)
		}
	}
}

// A backlog caused by a delayed generator is not blamed on the server.
func TestOversleeping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, extra := NewRecorder(1), time.Second
		work := func(uint64) Outcome { time.Sleep(100 * time.Microsecond); return Outcome{} }
		err := OpenWith(t.Context(), []Worker{work}, even(100, 2*time.Second).Arrivals(), time.Minute, r, func(d time.Duration) {
			time.Sleep(d + extra)
			extra = 0
		})
		if got := r.Take(); err != nil || got.Lag.ValueAtPercentile(90) < 750_000 || got.Queued.Max() > 11_000 {
			t.Errorf("p90 of the lag %d µs, queued for up to %d µs, %v", got.Lag.ValueAtPercentile(90), got.Queued.Max(), err)
		}
	})
}

package shop

import (
	"io"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/result"
	"cartd/internal/cartload/usage"
	"cartd/internal/testutil/fakecart"
)

func steady(rate float64, d time.Duration) meter.Load {
	return meter.Load{Schedule: driver.Schedule{Stages: []driver.Stage{{From: rate, To: rate, For: d}}}}
}

// measure runs a load over 32 connections on a fake clock.
func measure(t *testing.T, s *fakecart.Server, l meter.Load, http2 bool) (r *result.Result) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		e := meter.Engine{Servers: s.InMemory(t), Stderr: io.Discard, Sleep: time.Sleep}
		e.Servers.HTTP2 = http2
		g, err := Open(t.Context(), Options{
			Carts: 10, MinLines: 1, MaxLines: 1, CartWrites: 2000, Products: 10, Mix: []float64{1, 1}, Weights: []float64{1},
			Connections: 32, Timeout: 5 * time.Second,
		}, e)
		if err != nil {
			t.Fatal(err)
		}
		defer g.Close()
		r, err = g.Run(t.Context(), l)
		if err != nil {
			t.Fatal(err)
		}
	})
	if err := r.Print(t.Output()); err != nil {
		t.Fatal(err)
	}
	return r
}

// near checks that got is within 2 % of want.
func near[N int64 | float64](t *testing.T, what string, got, want N) {
	t.Helper()
	if !(math.Abs(float64(got-want)) <= 0.02*float64(want)) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func TestEachDroppedConnectionIsAFailure(t *testing.T) {
	for http2, polls := range map[bool]int64{false: 0, true: 1} { // one request probes for HTTP/2
		s := &fakecart.Server{Fault: fakecart.Every(100, fakecart.Fault{Drop: true}), CreateFault: fakecart.Every(3, fakecart.Fault{Drop: true})}
		r := measure(t, s, steady(500, time.Second), http2)
		if r.Problems["connection"] != 5 || r.Answered != 495 || s.Requests() != 500 || s.Polls() != polls {
			t.Errorf("HTTP/2 %t: %v, and %d requests arrived", http2, r.Problems, s.Requests())
		}
	}
}

func TestSlowErrorsAreInThePercentiles(t *testing.T) {
	s := &fakecart.Server{Fault: fakecart.Every(20, fakecart.Fault{Delay: time.Second, Reject: true})}
	r := measure(t, s, steady(200, 2*time.Second), false)
	near(t, "p99", r.All.P99, 1000)
	near(t, "errors", r.Failures.Count, 20)
	near(t, "p50 of errors", r.Failures.P50, 1000)
	near(t, "the slowest success", r.Successes.Max, 0.001)
	near(t, "errors by kind", r.Latency["browse"].Failed+r.Latency["add"].Failed, 20)
	near(t, "errors by target", r.ByTarget["http://faulty"].Failed, 20)
}

func TestRateIsOverTheTimeInWhichRequestsWereDue(t *testing.T) {
	tail := fakecart.Between(1197, 1200, fakecart.Fault{Delay: 3750 * time.Millisecond})
	if r := measure(t, &fakecart.Server{Fault: tail}, steady(300, 4*time.Second), false); r.Rate != 300 {
		t.Errorf("with a slow tail: %v", r.Rate)
	}
	tooSlow := fakecart.Every(1, fakecart.Fault{Delay: 100 * time.Millisecond})
	near(t, "with a backlog", measure(t, &fakecart.Server{Fault: tooSlow}, steady(1000, 2*time.Second), false).Rate, 320)

	closed := steady(0, 200*time.Millisecond)
	closed.Closed = true
	healthy := fakecart.Every(1, fakecart.Fault{Delay: 10 * time.Millisecond})
	near(t, "closed", measure(t, &fakecart.Server{Fault: healthy}, closed, false).Rate, 3200)
}

func TestStallsAreNotBlamedOnTheGenerator(t *testing.T) {
	r := measure(t, &fakecart.Server{Fault: fakecart.Between(100, 100, fakecart.Fault{Stall: time.Second})}, steady(320, 2*time.Second), false)
	near(t, "the longest latency", r.All.Max, 1000)
	near(t, "the longest wait for a connection", r.Queued.Max, 900)
	near(t, "sent late by", r.Lag.Max, 0.001)
}

// The first 25 of 200 requests fail after half a second. The load must stop early exactly if its condition cannot hold.
func TestEarlyStop(t *testing.T) {
	for text, holds := range map[string]bool{
		"err<12%": false, "err<=12.5%": true, "p90<100ms": false, "p85<100ms": true, "max<400ms": false, "max<600ms": true,
		"rate>44": false, "rate>43": true, "rate<44": true,
	} {
		conditions, err := result.ParseConditions(text)
		if err != nil {
			t.Fatal(err)
		}
		l := steady(50, 4*time.Second)
		l.While = conditions
		r := measure(t, &fakecart.Server{Fault: fakecart.Between(1, 25, fakecart.Fault{Delay: time.Second / 2, Reject: true})}, l, false)
		r.Judge(conditions)
		if r.Verdicts[0].Held != holds || (r.Stopped == "") != holds || (r.Requests > 51) != holds {
			t.Errorf("%s: %+v after %d requests", text, r.Verdicts, r.Requests)
		}
	}
}

func TestMergedPercentilesAreThoseOfAllRequests(t *testing.T) {
	fast := measure(t, &fakecart.Server{Fault: fakecart.Every(1, fakecart.Fault{Delay: time.Millisecond})}, steady(95, 2*time.Second), false)
	slow := measure(t, &fakecart.Server{Fault: fakecart.Every(1, fakecart.Fault{Delay: time.Second, Reject: true})}, steady(5, 2*time.Second), false)
	node := usage.Process{Name: "node:8081", CPUSeconds: 0.19}
	fast.Processes, slow.Processes = append(fast.Processes, node), append(slow.Processes, node)
	sum, warnings, err := result.Merge([]*result.Result{fast, slow})
	if err != nil || warnings != nil || !slices.Equal(sum.Stages, []string{"100:100:2s"}) {
		t.Fatalf("%+v, %q, %v", sum, warnings, err)
	}
	near(t, "rate", sum.Rate, 95)
	near(t, "p90", sum.All.P90, 1)
	near(t, "p99", sum.All.P99, 1000)
	near(t, "errors by target", sum.ByTarget["http://faulty"].Failed, 10)
	near(t, "second 2", sum.Timeline[1].Latency.Count, 100)
	near(t, "CPU of a node that both watched", sum.Processes.Servers(), 1000)

	slow.Started = slow.Started.Add(time.Hour)
	sum, warnings, err = result.Merge([]*result.Result{slow, fast})
	if err != nil || len(warnings) != 1 {
		t.Fatalf("%q, %v", warnings, err)
	}
	near(t, "rate of one after the other", sum.Rate, 47.5)
}

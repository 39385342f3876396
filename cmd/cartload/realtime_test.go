package main

import (
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"cartd/internal/cartload/compare"
	"cartd/internal/cartload/result"
	"cartd/internal/testutil/fakecart"
)

// realTime enables the tests that measure over sockets in real time, with cartload as a separate process. They need a
// quiet machine.
var realTime = flag.Bool("real", false, "run the real-time tests, which take 5 minutes")

func inRealTime(t *testing.T) {
	if !*realTime {
		t.Skip("needs -real")
	}
}

// runProcess runs "cartload run" in a child process and returns the results that it wrote.
func runProcess(t *testing.T, args ...string) result.Rounds {
	t.Helper()
	path := filepath.Join(t.TempDir(), "result.json")
	args = append([]string{"run", "--json", path, "--carts", "20", "--cart-writes", "2000", "-c", "32"}, args...)
	if out, err := exec.CommandContext(t.Context(), os.Args[0], args...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	results, err := result.Read(path)
	if err != nil {
		t.Fatal(err)
	}
	return results
}

func TestRealFaults(t *testing.T) {
	inRealTime(t)
	for name, test := range map[string]struct {
		fault func(int64) fakecart.Fault
		right func(*result.Result) bool
	}{
		"drops": {fakecart.Every(100, fakecart.Fault{Drop: true}), func(r *result.Result) bool { return r.Failed() == 12 }},
		"errors": {
			fakecart.Every(20, fakecart.Fault{Delay: time.Second, Reject: true}),
			func(r *result.Result) bool { return r.All.P99 >= 1000 && r.Failures.Count == 60 },
		},
		"tail": {fakecart.Between(1197, 1200, fakecart.Fault{Delay: 3750 * time.Millisecond}), func(r *result.Result) bool { return r.Rate == 300 }},
		"stall": {
			fakecart.Between(300, 300, fakecart.Fault{Stall: 2 * time.Second}),
			func(r *result.Result) bool { return r.Queued.P99 > 1700 && r.Lag.P99 < 100 },
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := &fakecart.Server{Fault: test.fault}
			r := runProcess(t, serve(t, s), "--rate", "300", "--duration", "4s").Runs[0]
			if err := r.Print(t.Output()); err != nil || !test.right(r) || s.Requests() != 1200 {
				t.Errorf("%d requests arrived, %v", s.Requests(), err)
			}
		})
	}
}

func TestRealRateBesideWrk(t *testing.T) {
	inRealTime(t)
	if _, err := exec.LookPath("wrk"); err != nil {
		t.Fatalf("%v; make test-deps installs it", err)
	}
	url := serve(t, &fakecart.Server{Fault: fakecart.Every(1, fakecart.Fault{Delay: 10 * time.Millisecond})})
	ours := runProcess(t, url, "--closed", "--duration", "5s", "--mix", "browse=1").Runs[0].Rate
	out, err := exec.CommandContext(t.Context(), "wrk", "-c32", "-d5s", "-H", "Cart-Token: "+fakecart.Token("cart-0"), url+"/v1/carts/cart-0").Output()
	_, rate, _ := strings.Cut(string(out), "Requests/sec:")
	var theirs float64
	if _, unread := fmt.Sscan(rate, &theirs); err != nil || unread != nil || math.Abs(ours/theirs-1) > 0.05 {
		t.Errorf("%v: %s", err, out)
	}
	t.Logf("cartload %.0f a second, wrk %.0f", ours, theirs)
}

func TestRealEqualRuns(t *testing.T) {
	inRealTime(t)
	url := serve(t, &fakecart.Server{Fault: fakecart.Every(1, fakecart.Fault{Delay: 2 * time.Millisecond})})
	for _, shape := range []struct{ rounds, duration string }{{"1", "1s"}, {"1", "3s"}, {"1", "10s"}, {"5", "1s"}} {
		var differ atomic.Int64
		var pairs errgroup.Group
		pairs.SetLimit(15)
		for range 100 {
			pairs.Go(func() error {
				t.Run(shape.rounds+"x"+shape.duration, func(t *testing.T) {
					results := runProcess(t, url, "--against", url, "--rounds", shape.rounds, "--duration", shape.duration)
					c, err := compare.Runs(results.Runs, results.Against, nil)
					if err != nil {
						t.Fatal(err)
					}
					if slices.ContainsFunc(c.Changes, compare.Change.Differs) {
						differ.Add(1)
					}
				})
				return nil
			})
		}
		_ = pairs.Wait() // the subtests report their own failures
		t.Logf("%+v: %d of 100 pairs differ", shape, differ.Load())
		if differ.Load() > 12 {
			t.Fail()
		}
	}
}

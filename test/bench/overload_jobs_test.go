//go:build release && linux

package bench

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"syscall"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/test/internal/harness"
)

const (
	jobCarts = 5000
	// jobPauseAt is late enough for the job's backlog to count as sustained.
	jobPauseAt = 4 * time.Second
)

// largeJob is a healthy load that resembles an overload: an import with many connections, which waits for each response and
// never retries. Buyers open checkouts beside it.
type largeJob struct {
	nodes, connections int
	concentrated       bool          // all connections go to the first node
	pause              time.Duration // of the first node's process; the job then only reads, since a pause fails the writes in flight
}

var largeJobs = []largeJob{
	{nodes: 1, connections: 1000},
	{nodes: 1, connections: 4000},
	{nodes: 6, connections: 1000},
	{nodes: 6, connections: 1000, concentrated: true},
	{nodes: 6, connections: 2500},
	{nodes: 1, connections: 1000, pause: 7 * time.Second},
	{nodes: 6, connections: 2500, pause: 2 * time.Second},
}

func (j largeJob) String() string {
	name := fmt.Sprintf("%d connections to %d nodes", j.connections, j.nodes)
	switch {
	case j.nodes == 1:
		name = fmt.Sprintf("%d connections to one node", j.connections)
	case j.concentrated:
		name = fmt.Sprintf("%d connections to one of %d nodes", j.connections, j.nodes)
	}
	if j.pause > 0 {
		name += fmt.Sprintf(", paused for %v", j.pause)
	}
	return name
}

// jobResult counts the job's requests. A refused opening counts as refused and as failed.
type jobResult struct {
	served, refused, failed int64 // failed includes refused
	buyers                  *buyers
}

// measureLargeJobs compares the default settings with no protection. The protected nodes may not refuse more
// requests than the unprotected ones fail, and must serve all if those do.
func (res *results) measureLargeJobs(b *testing.B) {
	for _, j := range largeJobs {
		without := j.run(b, unprotected...)
		with := j.run(b)
		add := func(m measurement, value float64) {
			m.name = j.String() + ": " + m.name
			res.record(m, value)
		}

		if j.pause == 0 {
			add(measurement{name: "served, against no protection", unit: "×", floor: 0.9}, float64(with.served)/float64(without.served))
			add(measurement{name: "p99 of a payment's slowest step", unit: " ms", limit: 1000}, with.buyers.worstP99())
		}
		add(measurement{name: "failed without protection"}, float64(without.failed))
		add(measurement{name: "failed"}, float64(with.failed))
		add(measurement{name: "refused"}, float64(with.refused))
		if with.refused > without.failed {
			b.Errorf("%v: %d requests were refused, and %d fail without protection", j, with.refused, without.failed)
		}
		if without.failed == 0 && with.failed > 0 {
			b.Errorf("%v: %d requests failed, and none does without protection", j, with.failed)
		}
	}
}

func (j largeJob) run(b *testing.B, args ...string) jobResult {
	var s system
	if j.nodes == 1 {
		s = startOnSQLite(b, args...)
	} else {
		s = startNodesWith(b, j.nodes, args...)
	}
	defer s.kill(b)

	l := load{tb: b, targets: targetsOf(s.nodes...)}
	l.prepare(jobCarts)
	if j.concentrated {
		l.targets = l.targets[:1]
	}

	var workers []driver.Worker
	for i := range j.connections {
		client := l.dial(i)
		defer client.Close()
		_, err := client.Do(driver.Request{Method: "GET", Path: "/readyz"})
		harness.NoError(b, err)
		workers = append(workers, j.worker(client, l.carts))
	}

	r := jobResult{buyers: newBuyers(b, s.nodes)}
	recorder := driver.NewRecorder(crowdKinds)
	var beside sync.WaitGroup
	beside.Go(r.buyers.run)
	if j.pause > 0 {
		beside.Go(func() { pause(b, s.nodes[0], jobPauseAt, j.pause) })
	}
	err := driver.Closed(b.Context(), workers, overloadSeconds*time.Second+j.pause, recorder)
	beside.Wait()
	harness.NoError(b, err)

	t := recorder.Take()
	r.served = t.Answered
	r.refused = t.Problems[refusal] + int64(r.buyers.refusedOpenings)
	r.failed = t.Failed() + int64(r.buyers.refusedOpenings)
	if testing.Verbose() {
		b.Logf("%v %v: %d served; problems %v; %d openings refused; %d of %d payments finished",
			j, args, r.served, t.Problems, r.buyers.refusedOpenings, r.buyers.finished, r.buyers.began)
	}
	return r
}

func (j largeJob) worker(client *driver.Client, carts []string) driver.Worker {
	return func(uint64) driver.Outcome {
		outcome := driver.Outcome{Kind: readKind}
		if j.pause == 0 {
			outcome.Kind = rand.IntN(crowdKinds)
		}

		do := [crowdKinds]call{readKind: readCart, addKind: addToCart}[outcome.Kind]
		a, err := do(client, carts[rand.IntN(len(carts))], rand.IntN(len(adds)))
		switch {
		case err != nil:
			outcome.Problem = err.Error()
		case isProblem(a.Body, "overloaded"):
			outcome.Problem = refusal
		case a.Status != http.StatusOK:
			outcome.Problem = fmt.Sprintf("%d %.45s", a.Status, a.Body)
		}
		return outcome
	}
}

// pause suspends a node's process after a delay, as a live migration does.
func pause(b *testing.B, node *harness.Process, after, length time.Duration) {
	time.Sleep(after)
	harness.NoError(b, node.Cmd.Process.Signal(syscall.SIGSTOP))
	time.Sleep(length)
	harness.NoError(b, node.Cmd.Process.Signal(syscall.SIGCONT))
}

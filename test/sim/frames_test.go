package sim

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/gossip/replication"
	"cartd/internal/testutil"
)

const (
	requestsPerNode = 200 // in each second
	loadTime        = 2 * time.Second
	settleTime      = 10 * time.Second // for the handovers that follow the start
)

// A region scales only if a node's work per request does not depend on the number of nodes. The count includes all frames,
// even heartbeats, and two for each forwarded request.
func TestFramesPerRequest(t *testing.T) {
	testutil.SkipUnlessLong(t)
	for name, files := range map[string]string{"database": "0", "local stores": "1"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("FILES", files)
			small, large := framesPerRequest(t, 12), framesPerRequest(t, 48)
			t.Logf("frames per request: %.2f with 12 nodes, %.2f with 48", small, large)
			if max(small, large) > min(small, large)*4/3 {
				t.Error("they differ by more than a third")
			}
		})
	}
}

// framesPerRequest runs a healthy region under a load that is proportional to its size.
func framesPerRequest(t *testing.T, nodes int) float64 {
	w := newHealthyWorld(t, nodes)
	load := &steadyLoad{world: w}
	if failure := w.runScript(load.direct); failure != "" {
		t.Fatalf("%d nodes: %s", nodes, failure)
	}
	return float64(load.frames) / float64(load.answered)
}

// newHealthyWorld returns one region with default settings and without faults.
func newHealthyWorld(t *testing.T, nodes int) *world {
	t.Setenv("NODES", strconv.Itoa(nodes))
	t.Setenv("REGIONS", "1")
	t.Setenv("LOG", string(logAll))
	t.Setenv("FAULT", "")
	w := newWorld(t, 1, nil)
	w.plan = plan{replicas: 3, tolerate: 1, shared: w.plan.shared, memory: 1 << 30, suspicion: w.plan.suspicion, logs: logAll, auditRate: -1}
	w.network.latency = 250 * time.Microsecond
	w.untracked = true
	database := w.regions[0].database
	database.lostAckRate, database.staleRate = 0, 0
	return w
}

// steadyLoad sends requests to random nodes: 10% create a cart, 30% add to one, 50% read one, and 10% ask for a missing one.
type steadyLoad struct {
	*world
	created  []rules.ID
	answered int
	frames   int
}

func (l *steadyLoad) direct() {
	r := l.regions[0]
	for _, m := range r.machines[:r.nodes] {
		l.boot(m)
	}
	if !l.until(rejoinTimeout, l.linked) {
		l.fail("convergence", "some links are down")
	}
	l.sleep(settleTime, nil)

	before := l.count["frames"]
	interval := time.Second / time.Duration(requestsPerNode*r.nodes)
	requests := int(loadTime / interval)
	for i := range requests {
		l.after(time.Duration(i)*interval, func() { l.start(nil, "shopper", l.send) })
	}
	if !l.until(loadTime+clientTimeout, func() bool { return l.answered == requests }) {
		l.fail("liveness", "%d of %d requests were answered", l.answered, requests)
	}
	l.frames += l.count["frames"] - before
}

// send makes one request, and checks its result.
func (l *steadyLoad) send() {
	access := cart.Access{Trusted: true}
	steps := []rules.Step{{Command: command{add, l.line(), 1}.cart()}}
	var err, want error
	switch percent := l.rand.IntN(100); {
	case percent < 10 || len(l.created) == 0:
		n := l.anyNode()
		var id rules.ID
		id, _, _, err = n.service.Create(n.running, cart.Access{}, "EUR", steps, store.Default)
		l.created = append(l.created, id)
	case percent < 40:
		id := l.anyCart()
		n := l.route(id)
		_, err = n.service.Execute(n.running, &cart.Request{Cart: id, Access: access, Steps: steps})
	case percent < 90:
		id := l.anyCart()
		n := l.route(id)
		_, err = n.service.Read(n.running, id, access, nil)
	default:
		id := rules.NewID()
		n := l.route(id)
		_, err = n.service.Read(n.running, id, access, nil)
		want = rules.ErrNotFound
	}
	if !errors.Is(err, want) {
		l.fail("liveness", "got the error %v, want %v", err, want)
	}
	l.answered++
}

func (l *steadyLoad) anyCart() rules.ID { return l.created[l.rand.IntN(len(l.created))] }

// route returns the node that serves a request which arrives at a random one.
func (l *steadyLoad) route(id rules.ID) *node {
	n := l.anyNode()
	n.core.Forward(id, func(owner replication.Member) bool {
		n = l.processAt(owner.LinkAddr)
		l.frames += 2
		return true
	})
	return n
}

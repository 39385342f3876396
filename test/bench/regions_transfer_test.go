//go:build release && linux

package bench

import (
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"cartd/internal/cartload/driver"
	"cartd/test/internal/harness"
	"cartd/test/internal/wan"
)

const (
	countedAddInterval = 100 * time.Millisecond
	// replicationTail is how long a write causes traffic: its region saves it, and the other then reads the change log.
	replicationTail = 12 * time.Second

	missedCarts     = 6000 // with far fewer, the slow start and the last save would dominate the time
	missedCartLines = 20
	catchUpTimeout  = 5 * time.Minute
)

// measureBytes counts the link's traffic while the shop is idle, and what adds cost beyond that. No packet is lost.
func (l *linkBench) measureBytes() {
	const month = 30 * 24 * time.Hour
	l.Link.Set(wan.Conditions{RoundTrip: 80 * time.Millisecond})

	guests := make(chan *linkGuest, *benchDuration/countedAddInterval)
	for range cap(guests) {
		g, err := l.newGuest(l.Far, guestLines)
		harness.NoError(l.b, err)
		guests <- g
	}
	driver.Sleep(replicationTail)

	before := l.Link.Bytes()
	driver.Sleep(*benchDuration)
	idleRate := float64(l.Link.Bytes()-before) / benchDuration.Seconds()
	l.res.record(measurement{name: "idle traffic", unit: " bytes/s"}, idleRate)
	l.res.record(measurement{name: "idle traffic in 30 days", unit: " GB"}, idleRate*month.Seconds()/1e9)

	before, start := l.Link.Bytes(), time.Now()
	adds := l.arrive(countedAddInterval, func() error { return (<-guests).add("COUNTED") })
	driver.Sleep(replicationTail)
	extra := float64(l.Link.Bytes()-before) - idleRate*time.Since(start).Seconds()
	l.res.record(measurement{name: "traffic of an add", unit: " bytes"}, extra/float64(adds))
}

func (l *linkBench) measureCatchUps() {
	link := wan.Conditions{RoundTrip: 160 * time.Millisecond, Loss: 0.01}
	cubic := l.measureCatchUp(link, "cubic")
	bbr := l.measureCatchUp(link, "bbr")
	l.res.record(measurement{name: describeLink(link) + ": catch-up, bbr vs. cubic", unit: "×"}, bbr/cubic)
}

// measureCatchUp creates carts in the near region during a blackout, and returns how many the far region then stores per second.
// The time starts when the regions have reconnected.
func (l *linkBench) measureCatchUp(link wan.Conditions, congestionControl string) float64 {
	want := l.countCarts(l.Near) + missedCarts
	l.Link.Set(wan.Blackout)
	harness.Await(l.b, "the regions are cut off", func() bool { return !seesOtherRegion(l.Near) && !seesOtherRegion(l.Far) })
	l.Link.SetCongestionControl(congestionControl)
	l.Link.ForgetConnections() // an old connection would keep its algorithm
	l.createMissedCarts()
	l.awaitCarts(l.Near, want)

	l.Link.Set(link)
	harness.Await(l.b, "the regions reconnect", func() bool { return seesOtherRegion(l.Far) })
	before, start := l.Link.Bytes(), time.Now()
	l.awaitCarts(l.Far, want)
	rate := missedCarts / time.Since(start).Seconds()

	name := fmt.Sprintf("%s: catch-up with %s", describeLink(link), congestionControl)
	l.res.record(measurement{name: name, unit: " carts/s"}, rate)
	l.res.record(measurement{name: name + ", all traffic per cart", unit: " bytes"}, float64(l.Link.Bytes()-before)/missedCarts)
	l.AwaitInSync()
	return rate
}

func (l *linkBench) createMissedCarts() {
	var creating errgroup.Group
	creating.SetLimit(8)
	for range missedCarts {
		creating.Go(func() error {
			_, err := l.newGuest(l.Near, missedCartLines)
			return err
		})
	}
	harness.NoError(l.b, creating.Wait())
}

// awaitCarts waits until a region's database has the wanted number of carts.
func (l *linkBench) awaitCarts(r *harness.LinkedRegion, want int) {
	deadline := time.Now().Add(catchUpTimeout)
	for l.countCarts(r) < want {
		if time.Now().After(deadline) {
			l.b.Fatalf("the %s region has stored %d carts, want %d", r.Name, l.countCarts(r), want)
		}
		driver.Sleep(100 * time.Millisecond)
	}
}

func (l *linkBench) countCarts(r *harness.LinkedRegion) int {
	return int(queryNumber(l.b, r.Server, "SELECT count(*) FROM carts"))
}

func seesOtherRegion(r *harness.LinkedRegion) bool {
	return slices.ContainsFunc(r.Nodes, func(n *harness.ClusterNode) bool {
		others := n.Status().Regions
		return len(others) > 0 && others[0].Reachable
	})
}

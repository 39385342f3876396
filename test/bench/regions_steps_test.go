//go:build release && linux

package bench

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
	"cartd/test/internal/wan"
)

const (
	guestLines       = 3
	guestInterval    = 150 * time.Millisecond
	purchaseInterval = 300 * time.Millisecond
	// linkSettling lets TCP and the nodes measure a new round-trip time.
	linkSettling = 3 * time.Second
)

var measuredLinks = []wan.Conditions{
	{RoundTrip: 80 * time.Millisecond, Loss: 0.001},
	{RoundTrip: 80 * time.Millisecond, Loss: 0.01},
	{RoundTrip: 280 * time.Millisecond, Loss: 0.001},
	{RoundTrip: 280 * time.Millisecond, Loss: 0.01},
}

// linkStep is something for which a shopper waits.
type linkStep struct {
	name string
	goal float64 // the round trips by which the link may raise the median
}

var (
	stepVisible  = linkStep{"an add is visible in the other region", 0.6}
	stepSwitch   = linkStep{"a read after switching regions", 0.6}
	stepDurable  = linkStep{"an add with regions=2", 1.15}
	stepPurchase = linkStep{"open, pay and settle", 7.5}

	linkSteps = []linkStep{stepVisible, stepSwitch, stepDurable, stepPurchase}
)

// stepTimes collects the samples of one link.
type stepTimes struct {
	mu      sync.Mutex
	took    map[linkStep][]time.Duration
	retried map[linkStep]int
}

// measure runs a guest's step and records its time, including retries.
func (s *stepTimes) measure(step linkStep, g *linkGuest, run func() error) error {
	start, retries := time.Now(), g.retries
	err := run()
	took := time.Since(start)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.took[step] = append(s.took[step], took)
	if g.retries > retries {
		s.retried[step]++
	}
	return err
}

func (s *stepTimes) ms(step linkStep, percentile float64) float64 {
	return harness.Milliseconds(slices.Sorted(slices.Values(s.took[step])), percentile)
}

func (l *linkBench) measureSteps() {
	table := harness.Grid{{"link", "step", "p50", "p99", "retried"}}
	sample := func(link wan.Conditions) *stepTimes {
		times := l.sampleSteps(link)
		for _, step := range linkSteps {
			table = append(table, []string{
				describeLink(link), step.name,
				fmt.Sprintf("%.0f ms", times.ms(step, 50)), fmt.Sprintf("%.0f ms", times.ms(step, 99)),
				fmt.Sprintf("%d of %d", times.retried[step], len(times.took[step])),
			})
		}
		return times
	}

	undelayed := sample(wan.Conditions{})
	for _, link := range measuredLinks {
		times := sample(link)
		for _, step := range linkSteps {
			l.recordStep(link, step, times.ms(step, 50), undelayed.ms(step, 50))
		}
	}
	l.res.details = append(l.res.details, table)
}

// recordStep records the round trips that a link adds to a median. Both medians are in milliseconds.
func (l *linkBench) recordStep(link wan.Conditions, step linkStep, delayed, undelayed float64) {
	m := measurement{name: describeLink(link) + ": " + step.name, unit: " round trips", limit: step.goal}
	roundTrip := float64(link.RoundTrip.Milliseconds())

	// Subtracting the median of an overloaded machine would meet any goal.
	if undelayed > step.goal*roundTrip/4 {
		l.b.Logf("%s: the machine is too busy; the step takes %.0f ms without a delay", m.name, undelayed)
		l.res.row(m)
		return
	}
	l.res.record(m, (delayed-undelayed)/roundTrip)
}

func (l *linkBench) sampleSteps(link wan.Conditions) *stepTimes {
	l.Link.Set(link)
	driver.Sleep(linkSettling)

	times := &stepTimes{took: make(map[linkStep][]time.Duration), retried: make(map[linkStep]int)}
	var arrivals sync.WaitGroup
	arrivals.Go(func() { l.arrive(guestInterval, func() error { return l.timeCartSteps(times) }) })
	arrivals.Go(func() { l.arrive(purchaseInterval, func() error { return l.timePurchase(times) }) })
	arrivals.Wait()
	return times
}

func (l *linkBench) timeCartSteps(times *stepTimes) error {
	g, err := l.newGuest(l.Far, guestLines)
	if err != nil {
		return err
	}

	l.think()
	err = times.measure(stepDurable, g, func() error { return g.add("DURABLE", "Cart-Durability", "regions=2") })
	if err != nil {
		return err
	}

	l.think()
	if err := g.add("SWITCHED"); err != nil {
		return err
	}
	if err := times.measure(stepSwitch, g, g.readNear); err != nil {
		return err
	}

	return g.watchNear(func(await func(string) error) error {
		l.think()
		return times.measure(stepVisible, g, func() error {
			if err := g.add("WATCHED"); err != nil {
				return err
			}
			return await("WATCHED")
		})
	})
}

func (l *linkBench) timePurchase(times *stepTimes) error {
	g, err := l.newGuest(l.Far, guestLines)
	if err != nil {
		return err
	}

	l.think()
	return times.measure(stepPurchase, g, g.buy)
}

// think pauses between a shopper's steps. The random part keeps the shoppers from sending in lockstep.
func (l *linkBench) think() {
	const minimum = 400 * time.Millisecond
	driver.Sleep(minimum + testutil.Duration(l.random, minimum))
}

//go:build release && linux

package bench

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
	"cartd/test/internal/wan"
)

// BenchmarkRegions measures two regions of three nodes across a link with delay and loss. Run it with make bench-regions.
func BenchmarkRegions(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes minutes; use make bench-regions")
	}

	var res results
	run := func(name string, measure func(*linkBench)) {
		b.Run(name, func(b *testing.B) {
			l := &linkBench{DistantShop: harness.StartDistantShop(b, *benchCartd, 3), b: b, res: &res, random: testutil.Rand(b)}
			driver.Sleep(harness.RegionsSettle)
			for range *benchRounds {
				measure(l)
			}
		})
	}
	run("steps", (*linkBench).measureSteps)
	run("bytes", (*linkBench).measureBytes)
	run("catch-up", (*linkBench).measureCatchUps)
	res.print()
}

// linkBench is the deployment for one part of BenchmarkRegions.
type linkBench struct {
	*harness.DistantShop
	b      *testing.B
	res    *results
	random *rand.Rand
}

// arrive starts visit at each interval for the duration of a measurement. It waits for the visits and returns their number.
func (l *linkBench) arrive(interval time.Duration, visit func() error) int {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()

	visits := int(*benchDuration / interval)
	var running sync.WaitGroup
	for range visits {
		running.Go(func() {
			if err := visit(); err != nil {
				l.b.Error(err)
			}
		})
		<-ticker.C
	}
	running.Wait()
	return visits
}

func describeLink(c wan.Conditions) string {
	return fmt.Sprintf("%d ms, %g%% loss", c.RoundTrip.Milliseconds(), 100*c.Loss)
}

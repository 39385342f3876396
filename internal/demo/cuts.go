package demo

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"cartd/internal/demo/network"
)

// Cut is a period in which a region was cut off from the other regions and from the ledger.
type Cut struct {
	From  time.Time  `json:"from"`
	Until *time.Time `json:"until"` // null while the cut is ongoing
}

// maxCuts is the number of recent cuts kept per region.
const maxCuts = 50

// cuts records which regions were cut off, and when. The links alone cannot show this: if two of three regions are cut
// off, the third has no open links either.
type cuts struct {
	mu       sync.Mutex
	byRegion map[string][]Cut
}

// of returns a region's cuts, oldest first.
func (c *cuts) of(region string) []Cut {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]Cut{}, c.byRegion[region]...)
}

// has reports whether a region is currently cut off.
func (c *cuts) has(region string) bool { return isOngoing(c.of(region)) }

func isOngoing(all []Cut) bool { return len(all) > 0 && all[len(all)-1].Until == nil }

func (c *cuts) set(region string, cut bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch all, now := c.byRegion[region], time.Now().UTC(); {
	case cut == isOngoing(all):
	case cut:
		c.byRegion[region] = append(all[max(0, len(all)+1-maxCuts):], Cut{From: now})
	default:
		all[len(all)-1].Until = &now
	}
}

// cutOff cuts a region off. If cut is false, it reconnects the region to every region that is not itself cut off.
func (c *Cluster) cutOff(region string, cut bool) error {
	here := c.nodesOf(region)
	if len(here) == 0 {
		return fmt.Errorf("%w: %q", errUnknownName, region)
	}
	c.faults.Lock()
	defer c.faults.Unlock()
	c.cuts.set(region, cut)
	for _, far := range c.nodes {
		if far.region == region {
			continue
		}
		severed := cut || c.cuts.has(far.region)
		change := func(l *network.Link) { l.Cut, l.Flap = severed, false }
		for _, near := range here {
			c.network.Change(near.name, far.name, change)
			c.network.Change(far.name, near.name, change)
		}
	}
	c.pulse.beat()
	return nil
}

// isolated returns the regions whose links to and from other regions are all cut.
func (c *Cluster) isolated() (regions []string) {
	for _, a := range c.options.Regions {
		linked := slices.ContainsFunc(c.options.Regions, func(b Region) bool {
			here, there := c.nodesOf(a.Name), c.nodesOf(b.Name)
			return a != b && (!c.link(a.Name, b.Name, here, there).Cut || !c.link(b.Name, a.Name, there, here).Cut)
		})
		if !linked {
			regions = append(regions, a.Name)
		}
	}
	return regions
}

// noteCuts updates c.cuts after individual links have changed. before lists the regions that were isolated before the
// change. A region counts as cut off only if it is the only one that the change isolated.
func (c *Cluster) noteCuts(before []string) {
	now := c.isolated()
	for _, region := range before {
		if !slices.Contains(now, region) {
			c.cuts.set(region, false)
		}
	}
	now = slices.DeleteFunc(now, func(region string) bool { return slices.Contains(before, region) })
	if len(now) == 1 {
		c.cuts.set(now[0], true)
	}
}

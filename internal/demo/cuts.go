package demo

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"cartd/internal/demo/network"
)

// Cut is a time in which a region was cut off: from the others, and from the ledger.
type Cut struct {
	From  time.Time  `json:"from"`
	Until *time.Time `json:"until"` // null: it lasts
}

// maxCuts is how many cuts of a region are remembered.
const maxCuts = 50

// cuts knows which regions were cut off. Links cannot tell: with two of three cut off, the third has none left either.
type cuts struct {
	mu       sync.Mutex
	byRegion map[string][]Cut
}

// of returns the cuts of a region, the latest last.
func (c *cuts) of(region string) []Cut {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]Cut{}, c.byRegion[region]...)
}

// has reports whether a region is cut off now.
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

// cutOff cuts a region off, or connects it with all that are not cut off themselves.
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

// isolated returns the regions whose links with the others are all cut.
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

// noteCuts follows a change of single links, given who was isolated before. It has cut a region off if it isolated that one alone.
func (c *Cluster) noteCuts(before []string) {
	now := c.isolated()
	for _, region := range before {
		if !slices.Contains(now, region) {
			c.cuts.set(region, false)
		}
	}
	if now = slices.DeleteFunc(now, func(region string) bool { return slices.Contains(before, region) }); len(now) == 1 {
		c.cuts.set(now[0], true)
	}
}

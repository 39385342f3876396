package replication

import "slices"

// A region that cannot be reached counts as it was, and a process that starts learns that from its peers. Where all of them start
// at once, records from before take their place: for versions, announcements and the default durability.

// RegionRecord is what another region told last. It can be kept as JSON where announcements are text.
type RegionRecord struct {
	Region        string         `json:"region"`
	Wire          uint64         `json:"wire"`
	Announced     bool           `json:"announced"` // it has told its announcements, if only that there are none
	Announcements []Announcement `json:"announcements,omitempty"`
}

// Records returns one for each other region that is not forgotten, or nil where this process has heard of none.
func (c *Core) Records() []RegionRecord {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.regions) == 0 {
		return nil
	}
	return c.recordsLocked()
}

// Recall takes the [Core.Records] of an earlier process of this region. All of them count while regions are expected and none is
// known; after that, those of the known regions, until these tell for themselves.
func (c *Core) Recall(records []RegionRecord) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recalled = records
}

// Forgotten returns the sorted names of the forgotten regions, including recalled ones that this process has not heard of.
func (c *Core) Forgotten() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.allForgottenLocked()
}

// RecallForgotten takes the [Core.Forgotten] of an earlier process of this region. The names affect only [Core.RegionCounts],
// and each only until this process hears of that region.
func (c *Core) RecallForgotten(names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recalledForgotten = names[:min(len(names), maxRegions)]
}

// RegionCounts returns how many regions remain, including this one, and how many are forgotten. Both include recalled
// regions, so a restart during a partition does not make an unreachable region look forgotten.
func (c *Core) RegionCounts() (remaining, forgotten int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	remaining = 1 + len(c.regions) - len(c.forgottenRegionsLocked())
	for _, r := range c.recalled {
		if c.regionLocked(regionHash(r.Region)) == nil {
			remaining++
		}
	}
	return remaining, len(c.allForgottenLocked())
}

// allForgotten implements Forgotten. The mutex is held.
func (c *Core) allForgottenLocked() []string {
	names := c.forgottenRegionsLocked()
	for _, name := range c.recalledForgotten {
		if c.regionLocked(regionHash(name)) == nil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// AwaitsRegions reports whether there are other regions, of which this node neither knows nor recalls anything.
func (c *Core) AwaitsRegions() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.awaitsRegionsLocked()
}

func (c *Core) awaitsRegionsLocked() bool { return c.noRegionKnownYetLocked() && c.recalled == nil }

// Recalled names the regions that count by their records alone.
func (c *Core) Recalled() (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.onlyRecalledLocked() {
		names = append(names, r.Region)
	}
	return names
}

// records returns those of the regions that count. The mutex is held.
func (c *Core) recordsLocked() []RegionRecord {
	all := append([]RegionRecord{}, c.onlyRecalledLocked()...)
	for _, r := range c.regions {
		if r.forgotten() {
			continue
		}
		record := c.recalledRecordLocked(r)
		record.Wire = c.regionWireLocked(r)
		if r.bulletin.known {
			record.Announced, record.Announcements = true, r.bulletin.entries
		}
		all = append(all, record)
	}
	return all
}

// onlyRecalled returns the records that count though their regions are not known. The mutex is held.
func (c *Core) onlyRecalledLocked() []RegionRecord {
	if c.noRegionKnownYetLocked() {
		return c.recalled
	}
	return nil
}

// recalledOf returns the record of a region, or an empty one. The mutex is held.
func (c *Core) recalledRecordLocked(r *region) RegionRecord {
	if i := slices.IndexFunc(c.recalled, func(record RegionRecord) bool { return record.Region == r.name }); i >= 0 {
		return c.recalled[i]
	}
	return RegionRecord{Region: r.name}
}

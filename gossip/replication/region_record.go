package replication

import "slices"

// An unreachable region keeps its last known state, and a starting process learns that state from its peers. If all
// nodes of a region restart at once, saved records take the peers' place. They supply the wire versions, the
// announcements, and the region count for the default durability.

// RegionRecord is the last known state of a remote region. It can be stored as JSON, provided that its announcements
// are valid UTF-8.
type RegionRecord struct {
	Region        string         `json:"region"`
	Wire          uint64         `json:"wire"`
	Announced     bool           `json:"announced"` // the region has sent its announcements, even if there were none
	Announcements []Announcement `json:"announcements,omitempty"`
}

// Records returns a record for each remote region that is known or recalled, and not forgotten. It returns nil if this
// process has not learned of any remote region.
func (c *Core) Records() []RegionRecord {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.regions) == 0 {
		return nil
	}
	return append(c.knownRecordsLocked(), c.unseenLocked()...)
}

// Recall restores the [Core.Records] that an earlier process of this region saved. Each record applies until current
// information about its region arrives, or the region is forgotten. If no remote regions are expected, only the records
// of known regions apply.
func (c *Core) Recall(records []RegionRecord) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recalled = records
}

// Forgotten returns the sorted names of the forgotten regions, including recalled ones that this process has not
// learned of.
func (c *Core) Forgotten() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.allForgottenLocked()
}

// RecallForgotten restores the [Core.Forgotten] names that an earlier process of this region saved. The names affect
// only what is reported as forgotten, and each only until this process learns of that region.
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
	remaining = 1 + len(c.regions) + len(c.unseenLocked()) - len(c.forgottenRegionsLocked())
	return remaining, len(c.allForgottenLocked())
}

// allForgottenLocked implements Forgotten.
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

// expectsRegionsTopic is in the bulletin of a process that expects remote regions and knows none yet.
const expectsRegionsTopic = "cartd expects regions"

// Alone reports whether no process of this region knows or expects a remote region. It is false until all peers have reported.
func (c *Core) Alone() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.o.ExpectsRegions || len(c.regions) > 0 || c.recalled != nil {
		return false
	}
	expects := func(a Announcement) bool { return a.Topic == expectsRegionsTopic }
	return c.heardAllPeersLocked() && !slices.ContainsFunc(c.peerAnnouncementsLocked(), expects)
}

// RecallAlone sets whether this region was [Core.Alone] in an earlier process, with the settings that this one has. If so,
// it does not wait for the announcements and wire version of a first remote region. It still does not count as caught up.
func (c *Core) RecallAlone(alone bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recalledAlone = alone
}

// AwaitsRegions reports whether remote regions are expected, but this node has not learned of one, has recalled no
// records, and has not run alone before.
func (c *Core) AwaitsRegions() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.awaitsRegionsLocked()
}

func (c *Core) awaitsRegionsLocked() bool {
	return c.noRegionKnownYetLocked() && c.recalled == nil && !c.recalledAlone
}

// Recalled returns the names of the regions that are known only from the records given to [Core.Recall].
func (c *Core) Recalled() (names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.onlyRecalledLocked() {
		names = append(names, r.Region)
	}
	return names
}

// reviveLocked makes a recalled region known, as an unreachable one. It returns nil if no record has that name.
func (c *Core) reviveLocked(name string) *region {
	if !slices.ContainsFunc(c.recalled, func(record RegionRecord) bool { return record.Region == name }) {
		return nil
	}
	return c.ensureRegionLocked(name)
}

// knownRecordsLocked returns a record for each known remote region that is not forgotten. The result is never nil.
func (c *Core) knownRecordsLocked() []RegionRecord {
	all := []RegionRecord{}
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

// unseenLocked returns the recalled records of the regions that this process has not learned of.
func (c *Core) unseenLocked() (records []RegionRecord) {
	for _, record := range c.recalled {
		if !slices.ContainsFunc(c.regions, func(r *region) bool { return r.name == record.Region }) {
			records = append(records, record)
		}
	}
	return records
}

// onlyRecalledLocked is like unseenLocked, but returns nil unless remote regions are expected, so that a region that
// was restarted to run without the others does not wait for them.
func (c *Core) onlyRecalledLocked() []RegionRecord {
	if !c.o.ExpectsRegions {
		return nil
	}
	return c.unseenLocked()
}

// recalledRecordLocked returns the recalled record of r, or a record with only r's name if there is none.
func (c *Core) recalledRecordLocked(r *region) RegionRecord {
	if i := slices.IndexFunc(c.recalled, func(record RegionRecord) bool { return record.Region == r.name }); i >= 0 {
		return c.recalled[i]
	}
	return RegionRecord{Region: r.name}
}

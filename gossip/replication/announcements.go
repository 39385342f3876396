package replication

import (
	"cmp"
	"fmt"
	"slices"

	"cartd/internal/base/pack"
)

// Announcements travel in adverts. Each process sends its own announcements to its peers. A bridge sends those of its
// whole region to remote regions, merging identical ones. The receiving region distributes and stores them like all
// other information about a remote region.

// Limits on the announcements of one process.
const (
	maxTopics    = 8
	maxAnnounced = 64  // maximum bytes in a topic or a value
	maxNodeName  = 512 // bytes
)

// Announcement is a value that one or more processes of a region publish under a topic.
type Announcement struct {
	Topic  string `json:"topic"` // arbitrary bytes
	Value  string `json:"value"` // arbitrary bytes
	Region string `json:"region"`
	Node   string `json:"node"`  // the publishing process whose name sorts first
	Nodes  int    `json:"nodes"` // number of publishing processes
}

// bulletin is the complete set of announcements of one process or one region.
type bulletin struct {
	known   bool // a bulletin has been received, even if it was empty
	entries []Announcement
}

// Announce publishes value under topic to all nodes of all regions, replacing this process's previous value. An empty
// value withdraws the announcement. Announce returns an error if the topic or value is longer than 64 bytes, or if the
// process would have more than 8 topics.
func (c *Core) Announce(topic, value string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch was := c.announced[topic]; {
	case value == was:
		return nil
	case value == "":
		delete(c.announced, topic)
	case max(len(topic), len(value)) > maxAnnounced:
		return fmt.Errorf("gossip: announcement topic or value is longer than %d bytes", maxAnnounced)
	case was == "" && len(c.announced) == maxTopics:
		return fmt.Errorf("gossip: cannot announce more than %d topics", maxTopics)
	default:
		c.announced[topic] = value
	}
	c.advertiseAt = c.o.Now()
	return nil
}

// Announcements returns the values that other processes have published under topic: first those of each peer, then
// those of each remote region. The last values of a lost peer or region are included for as long as it counts for
// [Core.Wire].
//
// complete reports whether every member and every region has sent its announcements.
func (c *Core) Announcements(topic string) (others []Announcement, complete bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	others = c.peerAnnouncementsLocked()
	complete = c.heardAllPeersLocked() && !c.awaitsRegionsLocked()
	for _, r := range append(c.knownRecordsLocked(), c.onlyRecalledLocked()...) {
		others = append(others, r.Announcements...)
		complete = complete && r.Announced
	}
	return slices.DeleteFunc(others, func(a Announcement) bool { return a.Topic != topic }), complete
}

// EachAnnouncement calls yield with the last value under topic of each peer in this region, and with whether that peer is
// linked. Unlike [Core.Announcements], it includes all peers that left within the last minute. yield must not call the Core.
func (c *Core) EachAnnouncement(topic string, yield func(peer Member, linked bool, value string)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.peers {
		for _, a := range p.bulletin.entries {
			if a.Topic == topic {
				yield(p.info, p.up, a.Value)
			}
		}
	}
}

// AwaitsAnnouncements reports whether a linked peer in this region has yet to send its announcements, which it does shortly
// after the link comes up.
func (c *Core) AwaitsAnnouncements() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.peers, func(p *peer) bool { return p.up && !p.bulletin.known })
}

// Announced reports whether all linked peers have received this process's announcements. It may stay false under load.
func (c *Core) Announced() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	hasBacklog := func(p *peer) bool { return p.up && p.out.sent+p.out.waiting() > 0 }
	return c.o.Now().Before(c.advertiseAt) && !slices.ContainsFunc(c.peers, hasBacklog)
}

// heardAllPeersLocked reports whether every running peer in this region has sent its bulletin.
func (c *Core) heardAllPeersLocked() bool {
	return !slices.ContainsFunc(c.peers, func(p *peer) bool {
		running := p.up || p.member
		return running && !p.bulletin.known && c.isRelevantLocked(p)
	})
}

// peerAnnouncementsLocked returns the announcements of the other processes in this region.
func (c *Core) peerAnnouncementsLocked() (all []Announcement) {
	for _, p := range c.peers {
		if left := !p.up && p.leaving(); !left && c.isRelevantLocked(p) {
			all = append(all, p.bulletin.entries...)
		}
	}
	return all
}

// bulletinWithLocked adds this process's announcements to all and returns the result as a sorted bulletin.
// Announcements with the same topic and value are merged into one entry.
func (c *Core) bulletinWithLocked(all []Announcement) bulletin {
	for topic, value := range c.announced {
		all = append(all, Announcement{Topic: topic, Value: value, Node: c.o.Self.Name, Nodes: 1})
	}
	slices.SortFunc(all, func(a, b Announcement) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Value, b.Value), cmp.Compare(a.Node, b.Node))
	})
	var distinct []Announcement
	for _, a := range all {
		last := len(distinct) - 1
		repeated := last >= 0 && distinct[last].Topic == a.Topic && distinct[last].Value == a.Value
		if repeated {
			distinct[last].Nodes++
		} else {
			distinct = append(distinct, a)
		}
	}
	return bulletin{known: true, entries: distinct}
}

// topicsForPeers are the topics of a process's bulletin that concern only its own region.
var topicsForPeers = []string{expectsRegionsTopic, reachedByTopic, stateTopic}

// ownBulletinLocked returns the bulletin that this process sends to its peers.
func (c *Core) ownBulletinLocked() bulletin {
	board := c.withLogLocked(c.bulletinWithLocked(nil), c.o.Log != nil)
	board = board.with(expectsRegionsTopic, c.noRegionKnownYetLocked())
	board = board.with(unreadableTopic, c.logUnreadable)
	board.entries = append(board.entries, c.reachedByOthersLocked()...)
	board.entries = append(board.entries, c.stateAnnouncementsLocked()...)
	return board
}

// regionBulletinLocked returns the bulletin that this bridge sends to remote regions. A newly started bridge returns an
// unknown bulletin until it has heard from all its peers, because a partial one would replace the complete one that the
// remote regions have.
func (c *Core) regionBulletinLocked() bulletin {
	if !c.heardPeersOnce && !c.heardAllPeersLocked() {
		return bulletin{}
	}
	c.heardPeersOnce = len(c.peers) > 0
	board := c.bulletinWithLocked(c.peerAnnouncementsLocked())
	board = c.withLogLocked(board, c.localLogLocked())
	board = board.with(unreadableTopic, c.regionLacksDatabaseLocked())
	for _, topic := range topicsForPeers {
		board = board.with(topic, false)
	}
	return board
}

// updateBulletinLocked replaces *b with update if update is known and differs from it. It then schedules adverts to
// propagate the change.
func (c *Core) updateBulletinLocked(b *bulletin, update bulletin) {
	unchanged := b.known && slices.Equal(b.entries, update.entries)
	if update.known && !unchanged {
		*b = update
		c.advertiseAt = c.o.Now()
	}
}

func appendBulletin(b []byte, board bulletin) []byte {
	b = pack.AppendArray(b, len(board.entries))
	for _, a := range board.entries {
		b = pack.AppendBytes(b, []byte(a.Topic))
		b = pack.AppendBytes(b, []byte(a.Value))
		b = pack.AppendBytes(b, []byte(a.Node))
		b = pack.AppendUint(b, uint64(a.Nodes))
	}
	return b
}

const minAnnouncement = 4 // minimum bytes in an encoded announcement

// bulletin decodes a bulletin and attributes its announcements to the given region.
func (r *reader) bulletin(region string) bulletin {
	n := r.Array(minAnnouncement)
	if n > maxSites*maxTopics {
		r.Failf("too many announcements: %d", n)
		return bulletin{}
	}
	entries := make([]Announcement, n)
	for i := range entries {
		entries[i] = Announcement{
			Topic: string(r.Bytes(maxAnnounced)), Value: string(r.Bytes(maxAnnounced)),
			Region: region, Node: string(r.Bytes(maxNodeName)), Nodes: int(r.Uint()),
		}
	}
	return bulletin{known: true, entries: entries}
}

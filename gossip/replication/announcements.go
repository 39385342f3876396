package replication

import (
	"cmp"
	"fmt"
	"slices"

	"cartd/internal/base/pack"
)

// Announcements travel in adverts. A process tells its peers its own; a bridge tells other regions those of its whole region,
// equal ones once. There they are passed on and kept like the rest of what is known of a region.

// wireAnnouncements is the version of the frames from which on adverts carry a bulletin.
const wireAnnouncements = 3

// Bounds of what a process announces.
const (
	maxTopics    = 8
	maxAnnounced = 64  // bytes of a topic, and of a value
	maxNodeName  = 512 // bytes
)

// Announcement is what one or more processes of a region say on a topic.
type Announcement struct {
	Topic  string `json:"topic"` // any bytes
	Value  string `json:"value"` // too
	Region string `json:"region"`
	Node   string `json:"node"`  // the first of them, by name
	Nodes  int    `json:"nodes"` // how many they are
}

// bulletin is all that a process, or a region, announces.
type bulletin struct {
	known   bool // it has told, if only that there is nothing
	entries []Announcement
}

// Announce tells all nodes of all regions a value, in place of what this process said on the topic before; an empty one
// withdraws that. A process has up to 8 topics; they and their values have up to 64 bytes.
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

// Announcements returns what the others say on a topic: each peer, then each region. Those that were lost count as long as for
// [Core.Wire], with what they said last. complete reports whether every member and every region was heard, which those of
// earlier versions never are.
func (c *Core) Announcements(topic string) (others []Announcement, complete bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	others, complete = c.peerAnnouncementsLocked(), c.heardAllPeersLocked() && !c.awaitsRegionsLocked()
	for _, r := range c.recordsLocked() {
		others, complete = append(others, r.Announcements...), complete && r.Announced
	}
	return slices.DeleteFunc(others, func(a Announcement) bool { return a.Topic != topic }), complete
}

// heardPeers reports whether all that run in this region have told what they announce. The mutex is held.
func (c *Core) heardAllPeersLocked() bool {
	return !slices.ContainsFunc(c.peers, func(p *peer) bool { return !p.bulletin.known && (p.up || p.member) && c.isRelevantLocked(p) })
}

// peersAnnouncements returns those of the other processes of this region. The mutex is held.
func (c *Core) peerAnnouncementsLocked() (all []Announcement) {
	for _, p := range c.peers {
		if left := !p.up && p.leaving(); !left && c.isRelevantLocked(p) {
			all = append(all, p.bulletin.entries...)
		}
	}
	return all
}

// bulletinWith returns the bulletin of this process and of those that made the announcements. The mutex is held.
func (c *Core) bulletinWithLocked(all []Announcement) bulletin {
	for topic, value := range c.announced {
		all = append(all, Announcement{Topic: topic, Value: value, Node: c.o.Self.Name, Nodes: 1})
	}
	slices.SortFunc(all, func(a, b Announcement) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Value, b.Value), cmp.Compare(a.Node, b.Node))
	})
	var distinct []Announcement
	for _, a := range all {
		if last := len(distinct) - 1; last >= 0 && distinct[last].Topic == a.Topic && distinct[last].Value == a.Value {
			distinct[last].Nodes++
		} else {
			distinct = append(distinct, a)
		}
	}
	return bulletin{known: true, entries: distinct}
}

// regionBulletin returns what this bridge tells of its region. One that has just started tells nothing before it has heard its
// peers: that would replace what the others know. The mutex is held.
func (c *Core) regionBulletinLocked() bulletin {
	if !c.heardPeersOnce && !c.heardAllPeersLocked() {
		return bulletin{}
	}
	c.heardPeersOnce = len(c.peers) > 0
	return c.bulletinWithLocked(c.peerAnnouncementsLocked())
}

// updateBulletin replaces one by news, if that is any, and has it passed on. The mutex is held.
func (c *Core) updateBulletinLocked(b *bulletin, update bulletin) {
	if update.known && (!b.known || !slices.Equal(b.entries, update.entries)) {
		*b, c.advertiseAt = update, c.o.Now()
	}
}

func appendBulletin(b []byte, board bulletin) []byte {
	b = pack.AppendArray(b, len(board.entries))
	for _, a := range board.entries {
		b = pack.AppendBytes(pack.AppendBytes(b, []byte(a.Topic)), []byte(a.Value))
		b = pack.AppendUint(pack.AppendBytes(b, []byte(a.Node)), uint64(a.Nodes))
	}
	return b
}

const minAnnouncement = 4 // bytes of an encoded one

// bulletin reads one that comes from a region.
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

package node

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"strconv"
	"sync"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/base/retry"
	"cartd/internal/node/departures"
	"cartd/internal/node/topics"
	"cartd/internal/ops/status"
)

const (
	storeIDLength = 16 // short enough for an announcement

	handoversFile    = "cartd-handovers.json"
	maxHandoversFile = 1 << 20

	announceTimeout = 3 * time.Second // by then, a link that carries nothing is down
	announcePoll    = 10 * time.Millisecond
)

// handovers holds the content of handoversFile. Package departures explains it.
type handovers struct {
	mu sync.Mutex
	departures.Record
}

// hasLocalStores reports whether the node is in a region without a shared database.
func (n *Node) hasLocalStores() bool { return n.region != nil && n.config.DatabaseURL == "" }

// loadHandovers restores the record of an earlier process, and resumes that process's handover.
func (n *Node) loadHandovers() {
	h := &n.handovers
	h.mu.Lock()
	defer h.mu.Unlock()
	note, err := readNote(n.config.DataDir, handoversFile, maxHandoversFile)
	if err == nil && note != nil {
		err = json.Unmarshal(note, &h.Record)
	}
	if err != nil {
		n.log.Warn("cannot read the record of unfinished handovers; see cartd status --all for those that other nodes know",
			"file", handoversFile, "error", err)
	}
	tolerance := departures.Tolerance{Nodes: n.config.Cluster.Tolerate}
	if n.config.Durability.NeedsZones() {
		tolerance.OwnZone = n.config.Cluster.Zone
	}
	h.Resume(tolerance, time.Now())
	if h.Own.ID == "" {
		h.Own.ID = rand.Text()[:storeIDLength]
	}
	n.publishHandoverLocked()
}

func (n *Node) saveHandoversLocked() error {
	err := writeNote(n.config.DataDir, handoversFile, &n.handovers.Record)
	if err != nil {
		n.log.Warn("cannot save the record of unfinished handovers; check that --data-dir is writable and has free space", "error", err)
	}
	return err
}

// publishHandoverLocked saves and announces a change in the state of this node's store.
func (n *Node) publishHandoverLocked() {
	own := &n.handovers.Own
	own.Version++
	_ = n.saveHandoversLocked()   // logged
	value, _ := json.Marshal(own) // cannot fail
	topics.Handover.Announce(n.region, string(value), n.log)
}

// beginHandover announces that this stopping node may have carts that its peers lack.
func (n *Node) beginHandover() {
	h := &n.handovers
	h.mu.Lock()
	defer h.mu.Unlock()
	n.observeHandoversLocked()
	h.Own.Pending = true
	n.publishHandoverLocked()
}

// endHandover gives the peers the result of this stopping node's handover.
func (n *Node) endHandover(ctx context.Context, done bool) {
	if done && n.serving.Load() { // a node that failed to start has handed over nothing
		n.finishHandover()
	}
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	for !n.region.Core().Announced() {
		if !retry.Sleep(ctx, announcePoll) {
			return
		}
	}
}

// finishHandover ends this stopping node's handover, unless the node reports departures. It may be the last that does, so the
// peers must then report its absence.
func (n *Node) finishHandover() {
	h := &n.handovers
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.Reported()) > 0 {
		n.log.Warn("other nodes have not handed over their carts; cartd status will report this node too while it is stopped")
		return
	}
	h.Own.Pending, h.Own.Done = false, true
	n.publishHandoverLocked()
}

// reviewHandovers brings the record up to date, and returns the departures in it. doc must describe the cluster.
func (n *Node) reviewHandovers(doc *status.Document) []status.Departure {
	h := &n.handovers
	h.mu.Lock()
	defer h.mu.Unlock()
	if n.running.Err() == nil { // a stopping node closes its links itself
		n.observeHandoversLocked()
		inSync := !slices.ContainsFunc(doc.Links, func(l status.Link) bool { return l.NeedsSync && !l.Draining })
		replicated := doc.Ready && inSync && doc.Slots.Held == 0 && doc.Slots.UnderReplicated == 0
		if replicated && h.Own.Pending {
			h.Own.Pending = false
			n.publishHandoverLocked()
		}
	}
	return h.Reported()
}

// observeHandoversLocked updates the record from the peers' announcements and the progress of repair.
func (n *Node) observeHandoversLocked() {
	core := n.region.Core()
	epochs := make(map[uint64]int64) // by start id
	core.EachAnnouncement(topics.Epoch.Name(), func(peer replication.Member, _ bool, value string) {
		if epoch, err := strconv.ParseInt(value, 10, 64); err == nil {
			epochs[peer.Start] = epoch
		}
	})
	var sightings []departures.Sighting
	core.EachAnnouncement(topics.Handover.Name(), func(peer replication.Member, linked bool, value string) {
		s := departures.Sighting{Linked: linked}
		s.Process = departures.Process{Node: status.ShortName(peer.Name), Zone: peer.Zone, Start: peer.Start, Epoch: epochs[peer.Start]}
		if err := json.Unmarshal([]byte(value), &s.State); err == nil {
			sightings = append(sightings, s)
		}
	})
	now := time.Now()
	changed := n.handovers.Observe(sightings, now)
	topics.Epoch.Announce(core, strconv.FormatInt(n.handovers.Epoch(), 10), n.log)
	if core.Status().Placement.Short == 0 && core.Synced() {
		changed = n.handovers.NoteRepaired(now) || changed
	}
	if changed {
		_ = n.saveHandoversLocked() // logged
	}
}

// forgetDeparture accepts the loss of the carts that a node did not hand over, and reports whether that node was recorded.
func (n *Node) forgetDeparture(node string) (found bool, _ error) {
	h := &n.handovers
	h.mu.Lock()
	defer h.mu.Unlock()
	n.observeHandoversLocked()
	found = h.Forget(node)
	if !found {
		return false, nil
	}
	n.log.Warn("an operator has accepted the loss of the carts that a node did not hand over", "node", node)
	return true, n.saveHandoversLocked()
}

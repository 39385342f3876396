package node

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/base/retry"
	"cartd/internal/ops/status"
)

// A node with a local store announces a handover when it begins to stop, and its end once the peers have all its carts. If
// the node disappears in between, its peers report that until the handover resumes or an operator accepts the loss.
//
// Handovers belong to a store, whose id stays in the data directory. So a node can resume one at any address.
const (
	handoverTopic = "handover"
	storeIDLength = 16 // short enough for an announcement

	handoversFile    = "cartd-handovers.json"
	maxHandoversFile = 1 << 20

	announceTimeout = 3 * time.Second // by then, a link that carries nothing is down
	announcePoll    = 10 * time.Millisecond
)

// storeState is what a node announces about its store.
type storeState struct {
	ID      string `json:"id"`
	Version int    `json:"v"` // orders the announcements of the store's successive processes
	Pending bool   `json:"pending"`
}

// handoverRecord is the content of handoversFile.
type handoverRecord struct {
	Own        storeState                  `json:"own"`
	Departures map[string]status.Departure `json:"departures,omitempty"` // the peers' unfinished handovers, by store id
}

// handovers tracks the unfinished handovers of this node and its peers.
type handovers struct {
	mu sync.Mutex
	handoverRecord
	seen map[string]storeState // the last states of recently departed stores, by id; each is recorded only once
}

// hasLocalStores reports whether the node is in a region without a shared database.
func (n *Node) hasLocalStores() bool { return n.region != nil && n.config.DatabaseURL == "" }

// loadHandovers restores the record of an earlier process, and resumes that process's handover.
func (n *Node) loadHandovers() {
	h := &n.handovers
	note, err := readNote(n.config.DataDir, handoversFile, maxHandoversFile)
	if err == nil && note != nil {
		err = json.Unmarshal(note, &h.handoverRecord)
	}
	if err != nil {
		n.log.Warn("cannot read the record of unfinished handovers; see cartd status --all for those that other nodes know",
			"file", handoversFile, "error", err)
	}
	if h.Departures == nil {
		h.Departures = make(map[string]status.Departure)
	}
	if h.Own.ID == "" {
		h.Own.ID = rand.Text()[:storeIDLength]
	}
	n.announceHandover(h.Own)
}

func (n *Node) saveHandoversLocked() error {
	err := writeNote(n.config.DataDir, handoversFile, n.handovers.handoverRecord)
	if err != nil {
		n.log.Warn("cannot save the record of unfinished handovers; check that --data-dir is writable and has free space", "error", err)
	}
	return err
}

func (n *Node) announceHandover(state storeState) {
	value, _ := json.Marshal(state) // cannot fail
	if err := n.region.Core().Announce(handoverTopic, string(value)); err != nil {
		n.log.Error("cannot announce this node's handover to its peers", "error", err)
	}
}

// beginHandover announces that this stopping node may have carts that its peers lack.
func (n *Node) beginHandover() {
	h := &n.handovers
	h.mu.Lock()
	defer h.mu.Unlock()
	n.observeHandoversLocked()
	n.setHandoverPendingLocked(true)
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

// finishHandover ends this stopping node's handover, unless the node knows of unfinished ones. It may be the last that does,
// so the peers must then report its absence.
func (n *Node) finishHandover() {
	h := &n.handovers
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.Departures) > 0 {
		n.log.Warn("other nodes have not handed over their carts; cartd status will report this node too while it is stopped")
		return
	}
	n.setHandoverPendingLocked(false)
}

func (n *Node) setHandoverPendingLocked(pending bool) {
	own := &n.handovers.Own
	own.Version++
	own.Pending = pending
	_ = n.saveHandoversLocked() // logged
	n.announceHandover(*own)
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
			n.setHandoverPendingLocked(false)
		}
	}
	return slices.SortedFunc(maps.Values(h.Departures), func(a, b status.Departure) int { return strings.Compare(a.Node, b.Node) })
}

// observeHandoversLocked updates the departures from the peers' announcements.
func (n *Node) observeHandoversLocked() {
	h := &n.handovers
	before := maps.Clone(h.Departures)
	running := make(map[string]bool)
	departed := make(map[string]storeState)
	names := make(map[string]string)
	n.region.Core().EachAnnouncement(handoverTopic, func(peer replication.Member, linked bool, value string) {
		var state storeState
		switch err := json.Unmarshal([]byte(value), &state); {
		case err != nil:
		case linked:
			running[state.ID] = true
		case state.Version >= departed[state.ID].Version:
			departed[state.ID] = state
			names[state.ID] = status.ShortName(peer.Name)
		}
	})
	for id := range running {
		delete(departed, id)
		delete(h.Departures, id)
	}
	for id, state := range departed {
		switch seen, found := h.seen[id]; {
		case found && seen.Version >= state.Version:
			departed[id] = seen
		case state.Pending:
			h.Departures[id] = status.Departure{Node: names[id], Time: time.Now()}
		default:
			delete(h.Departures, id)
		}
	}
	h.seen = departed
	if !maps.Equal(before, h.Departures) {
		_ = n.saveHandoversLocked() // logged
	}
}

// forgetDeparture accepts the loss of the carts that a node did not hand over, and reports whether that node was recorded.
func (n *Node) forgetDeparture(node string) (found bool, _ error) {
	h := &n.handovers
	h.mu.Lock()
	defer h.mu.Unlock()
	n.observeHandoversLocked()
	for id, d := range h.Departures {
		if d.Node == node {
			delete(h.Departures, id)
			found = true
		}
	}
	if !found {
		return false, nil
	}
	n.log.Warn("an operator has accepted the loss of the carts that a node did not hand over", "node", node)
	return true, n.saveHandoversLocked()
}

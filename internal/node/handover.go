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
// A handover has a random id, which stays in the data directory until it is done. So a node resumes it at any address, but
// only with the same store.
const (
	handoverTopic   = "handover"
	handoverPending = "pending " // followed by the id
	handoverDone    = "done "

	handoversFile    = "cartd-handovers.json"
	maxHandoversFile = 1 << 20

	announceTimeout = 3 * time.Second // by then, a link that carries nothing is down
	announcePoll    = 10 * time.Millisecond
)

// handoverRecord is the content of handoversFile.
type handoverRecord struct {
	Own        string                      `json:"own,omitempty"`        // the id of this store's unfinished handover
	Departures map[string]status.Departure `json:"departures,omitempty"` // the peers' unfinished handovers, by id
}

// handovers tracks the unfinished handovers of this node and its peers.
type handovers struct {
	mu sync.Mutex
	handoverRecord
	settled map[string]bool // ids that are done or accepted, although a departed process may still announce them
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
	h.settled = make(map[string]bool)
	if h.Own != "" {
		n.announceHandover(handoverPending + h.Own)
	}
}

func (n *Node) saveHandoversLocked() error {
	err := writeNote(n.config.DataDir, handoversFile, n.handovers.handoverRecord)
	if err != nil {
		n.log.Warn("cannot save the record of unfinished handovers; check that --data-dir is writable and has free space", "error", err)
	}
	return err
}

func (n *Node) announceHandover(value string) {
	if err := n.region.Core().Announce(handoverTopic, value); err != nil {
		n.log.Error("cannot announce this node's handover to its peers", "error", err)
	}
}

// beginHandover announces that this stopping node may have carts that its peers lack.
func (n *Node) beginHandover() {
	h := &n.handovers
	h.mu.Lock()
	defer h.mu.Unlock()
	n.observeHandoversLocked()
	if h.Own == "" {
		h.Own = rand.Text()
		_ = n.saveHandoversLocked() // logged
	}
	n.announceHandover(handoverPending + h.Own)
}

// endHandover gives the peers the result of this stopping node's handover.
func (n *Node) endHandover(ctx context.Context, done bool) {
	if done && n.serving.Load() { // a node that failed to start has handed over nothing
		n.handovers.mu.Lock()
		n.finishHandoverLocked()
		n.handovers.mu.Unlock()
	}
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	for !n.region.Core().Announced() {
		if !retry.Sleep(ctx, announcePoll) {
			return
		}
	}
}

func (n *Node) finishHandoverLocked() {
	h := &n.handovers
	if h.Own == "" {
		return
	}
	n.announceHandover(handoverDone + h.Own)
	h.Own = ""
	_ = n.saveHandoversLocked() // logged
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
		if replicated {
			n.finishHandoverLocked()
		}
	}
	return slices.SortedFunc(maps.Values(h.Departures), func(a, b status.Departure) int { return strings.Compare(a.Node, b.Node) })
}

// observeHandoversLocked updates the departures from the peers' announcements.
func (n *Node) observeHandoversLocked() {
	h := &n.handovers
	before := maps.Clone(h.Departures)
	running := make(map[string]bool)
	settled := make(map[string]bool) // rebuilt, so that it has only ids that are still announced
	n.region.Core().EachAnnouncement(handoverTopic, func(peer replication.Member, linked bool, value string) {
		if id, done := strings.CutPrefix(value, handoverDone); done {
			settled[id] = true
			return
		}
		id := strings.TrimPrefix(value, handoverPending)
		switch _, known := h.Departures[id]; {
		case linked:
			running[id] = true
		case h.settled[id]:
			settled[id] = true
		case !known:
			h.Departures[id] = status.Departure{Node: status.ShortName(peer.Name), Time: time.Now()}
		}
	})
	h.settled = settled
	maps.DeleteFunc(h.Departures, func(id string, _ status.Departure) bool { return running[id] || settled[id] })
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
			h.settled[id] = true
			found = true
		}
	}
	if !found {
		return false, nil
	}
	n.log.Warn("an operator has accepted the loss of the carts that a node did not hand over", "node", node)
	return true, n.saveHandoversLocked()
}

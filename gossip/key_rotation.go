package gossip

import (
	"errors"
	"fmt"
	"slices"

	"cartd/gossip/replication"
)

// SetKeys replaces the keys of the node. From then on it encrypts and proves itself with the first of them, and
// refuses what others did with a key that is not among them: links, and connections for requests, whose peer
// proved itself so are closed. Other links stay until one that is made with the keys in use takes over. It returns when one
// of the others knows of the keys, or after a second.
func (n *Node) SetKeys(keys Keyring) error {
	n.keysMu.Lock()
	defer n.keysMu.Unlock()
	if len(keys.keys) == 0 {
		return fmt.Errorf("gossip: %w", errNoKey)
	}
	id, err := newCredentials(keys, n.o.Member.Start)
	if err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	var errs []error
	for _, pool := range n.pools() {
		errs = append(errs, pool.replaceKeys(keys))
	}
	n.links.setCredentials(id)
	n.requests.keysChanged()
	n.inPools(func(pool *members) {
		pool.updateSelf(func(self *replication.Member) { self.Keys = keys.Fingerprints() })
	})
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	return nil
}

// outdated reports whether a link was made with another key than this process uses now, or than the peer says that it
// uses.
func (n *Node) outdated(l *link) bool {
	id := n.links.credentials()
	if l.localKey != id.inUse {
		return true
	}
	peer, err := n.find(l.peer)
	return err == nil && len(peer.Keys) > 0 && peer.Keys[0] != l.peerKey && id.has(peer.Keys[0])
}

// takeOver runs a fresh link in place of one that runs, and returns which of the two does then.
func (n *Node) switchLink(l *link, ended chan struct{}, fresh *link) (*link, chan struct{}) {
	began := n.runDialed(fresh)
	select {
	case <-ended:
	case <-began: // it came to nothing
		return l, ended
	}
	select {
	case <-fresh.firstFrame: // the peer uses it, too
	case <-fresh.closed:
	}
	_ = l.conn.NetConn().Close()
	return fresh, began
}

// replaceKeys makes keys those that the pool is secured with. What passes the gate, memberlist can read: it has a new
// key before the gate does, and an old one for longer.
func (m *members) replaceKeys(keys Keyring) error {
	return errors.Join(m.addKeys(keys), m.gate.setKeys(keys), m.setKeys(keys))
}

// addKeys makes memberlist take what keys encrypted, beside what it has taken before.
func (m *members) addKeys(keys Keyring) error {
	var errs []error
	for _, secret := range keys.gossipSecrets() {
		errs = append(errs, m.ring.AddKey(secret))
	}
	return errors.Join(errs...)
}

// setKeys makes memberlist encrypt with the first key, and take what all of keys encrypted and nothing else. They were
// added before.
//
// RemoveKey writes to the list that a reader of the ring may have at hand, unless it removes the last one: so
// all but the first go, from the end, and those that stay are added again.
func (m *members) setKeys(keys Keyring) error {
	secrets := keys.gossipSecrets()
	errs := []error{m.ring.UseKey(secrets[0])}
	if had := m.ring.GetKeys(); len(had) > len(secrets) {
		for _, secret := range slices.Backward(had[1:]) {
			errs = append(errs, m.ring.RemoveKey(secret))
		}
	}
	return errors.Join(append(errs, m.addKeys(keys))...)
}

// setCredentials replaces the credentials, and closes the links whose peer proved itself with a key that is
// not there any more.
func (ls *links) setCredentials(id *credentials) {
	ls.mu.Lock()
	ls.id = id
	ls.mu.Unlock()
	for _, l := range ls.all() {
		if !id.has(l.peerKey) {
			l.close(errKeyRemoved)
		}
	}
	ls.keysChanged()
}

// keysChanged tells the links that other keys may be in use, here or there.
func (ls *links) keysChanged() {
	for _, l := range ls.all() {
		poke(l.keysChanged)
	}
}

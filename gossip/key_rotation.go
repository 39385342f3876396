package gossip

import (
	"errors"
	"fmt"
	"slices"

	"cartd/gossip/replication"
)

// SetKeys replaces the node's keyring. The node then encrypts and authenticates with the first key, and accepts only
// the given keys.
//
// Links and request connections whose peer authenticated with a removed key are closed. Other links stay up until a
// link made with the current keys replaces them. SetKeys returns once the change has been broadcast to another member,
// or after a second.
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

// outdated reports whether l should be replaced because either side now uses a different key than l was made with. A
// change on the peer's side counts only if this node has the peer's new key.
func (n *Node) outdated(l *link) bool {
	id := n.links.credentials()
	if l.localKey != id.inUse {
		return true
	}
	peer, err := n.find(l.peer)
	if err != nil || len(peer.Keys) == 0 {
		return false
	}
	inUse := peer.Keys[0]
	return inUse != l.peerKey && id.has(inUse)
}

// switchLink starts the link fresh to replace the running link l, whose end is signaled by ended. It returns the link
// that is running afterward, and the channel that signals that link's end.
func (n *Node) switchLink(l *link, ended chan struct{}, fresh *link) (*link, chan struct{}) {
	began := n.runDialed(fresh)
	select {
	case <-ended:
	case <-began: // fresh ended without replacing l
		return l, ended
	}
	select {
	case <-fresh.firstFrame: // the peer has switched too
	case <-fresh.closed:
	}
	_ = l.conn.NetConn().Close()
	return fresh, began
}

// replaceKeys switches the pool to keys. memberlist must be able to decrypt everything that passes the gate, so it gets
// new keys before the gate does and drops old keys after it.
func (m *members) replaceKeys(keys Keyring) error {
	return errors.Join(m.addKeys(keys), m.gate.setKeys(keys), m.setKeys(keys))
}

// addKeys adds keys to those that memberlist accepts.
func (m *members) addKeys(keys Keyring) error {
	var errs []error
	for _, secret := range keys.gossipSecrets() {
		errs = append(errs, m.ring.AddKey(secret))
	}
	return errors.Join(errs...)
}

// setKeys makes memberlist encrypt with the first of keys and accept only keys. The caller must have called addKeys
// first.
//
// memberlist's RemoveKey modifies a slice that concurrent readers may hold, unless it removes the last key. So setKeys
// removes all keys but the first, starting from the end, and then adds the wanted ones back.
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

// setCredentials replaces the credentials and closes the links whose peer authenticated with a removed key.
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

// keysChanged notifies all links that this node or a peer may have switched keys.
func (ls *links) keysChanged() {
	for _, l := range ls.all() {
		poke(l.keysChanged)
	}
}

package node

import (
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"cartd/cart"
	"cartd/gossip"
	"cartd/internal/keyfile"
)

// ticketKeyName is the file in which a standalone node keeps its key for signing tickets. Backups do not include it.
const ticketKeyName = "cartd-tickets.key"

// ticketKeys returns the initial keys from which ticket secrets are derived: the cluster keys, or a standalone node's
// own key. If the node cannot save its own key, the only consequence is that a restart invalidates the tickets of the
// last minute.
func (n *Node) ticketKeys() (gossip.Keyring, error) {
	c := &n.config
	if c.Cluster.Keys != nil {
		return *c.Cluster.Keys, nil
	}
	fresh := gossip.GenerateKey()
	if c.usesDataDir() {
		path := filepath.Join(c.DataDir, ticketKeyName)
		if saved, err := keyfile.ReadKeyring(path); err == nil {
			return saved, nil
		}
		if err := writeKey(path, fresh); err != nil {
			n.log.Warn("cannot save the ticket key; event stream tickets will not survive a restart; "+
				"check that --data-dir is writable and has free space", "error", err)
		}
	}
	return gossip.NewKeyring(fresh)
}

// sharedTicketTime covers the life of a ticket, including the skew between nodes' clocks.
const sharedTicketTime = 2 * cart.TicketTime

// currentTicketSecrets returns the secrets for verifying tickets. The first one also signs them.
//
// Standalone nodes on one database have only the customer key in common, so they derive a secret from that. That key
// may be in the database or a backup, where it would let a reader forge tickets. They therefore use it only while they
// share the database.
func (n *Node) currentTicketSecrets() [][]byte {
	own := *n.ticketSecrets.Load()
	if n.region != nil || n.config.DatabaseURL == "" {
		return own
	}
	key, err := n.customers.key()
	if err != nil || !n.service.SharedWithin(sharedTicketTime) {
		return own
	}
	mac := hmac.New(sha256.New, key[:])
	mac.Write([]byte("cartd standalone tickets"))
	common := [][]byte{mac.Sum(nil)}
	if n.service.SharedWithin(0) {
		return slices.Concat(common, own)
	}
	return slices.Concat(own, common)
}

// writeKey writes key to a new file that only its owner can read. It removes any existing file first, so that the old
// permissions do not carry over.
func writeKey(path string, key gossip.Key) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.WriteFile(path, []byte(key.Text()+"\n"), 0o600)
}

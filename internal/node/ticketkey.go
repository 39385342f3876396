package node

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"cartd/gossip"
	"cartd/internal/keyfile"
)

// ticketKeyName is the file in which a node that is alone keeps what it signs tickets with. No backup has it.
const ticketKeyName = "cartd-tickets.key"

// ticketKeys returns the keys that the secrets of tickets are derived from at the start: those of the cluster, or one of this
// node's own. Where that cannot be kept, a restart ends the tickets of the last minute, and nothing else.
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
			n.log.Warn("cannot save the ticket key; event stream tickets will not survive a restart", "error", err)
		}
	}
	return gossip.NewKeyring(fresh)
}

// keepKey writes a file that only its owner may read, whatever was in its place.
func writeKey(path string, key gossip.Key) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.WriteFile(path, []byte(key.Text()+"\n"), 0o600)
}

package gossip

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"cartd/gossip/replication"
)

// MaxKeys is the maximum number of keys in a [Keyring]. Their fingerprints must all fit into a member's metadata.
const MaxKeys = 4

// Keyring is an ordered list of 1 to [MaxKeys] distinct cluster keys. A node encrypts and authenticates with the first
// key, the key in use, and accepts any of them.
//
// Nodes can communicate as long as each has the keys that the others use. To rotate a key without interruption, add the
// new key to all nodes before any uses it, and remove the old key only after all have stopped using it.
//
// A Keyring is immutable. The zero Keyring is empty, and a node rejects it.
type Keyring struct{ keys []Key }

// NewKeyring returns a keyring of the given keys. The first is the key in use.
func NewKeyring(keys ...Key) (Keyring, error) {
	if len(keys) == 0 {
		return Keyring{}, errNoKey
	}
	if len(keys) > MaxKeys {
		return Keyring{}, fmt.Errorf("too many cluster keys: got %d, the limit is %d", len(keys), MaxKeys)
	}
	for i, k := range keys {
		if k.guessable() {
			return Keyring{}, fmt.Errorf("%w: all of its bytes are equal", ErrKey)
		}
		if indexOfKey(keys[:i], k.Fingerprint()) >= 0 {
			return Keyring{}, fmt.Errorf("duplicate cluster key %v", k.Fingerprint())
		}
	}
	return Keyring{slices.Clone(keys)}, nil
}

var errNoKey = errors.New("no key")

// ParseKeyring parses one key per line, in the format of [Key.Text]. The first is the key in use. It ignores blank
// lines, lines that start with #, and white space around a key. Errors give the line number and never contain key
// material.
func ParseKeyring(text string) (Keyring, error) {
	var keys []Key
	var lines []int // line number of each key
	number := 0
	for line := range strings.Lines(text) {
		number++
		if !IsKeyLine(line) {
			continue
		}
		k, err := ParseKey(line)
		if err != nil {
			return Keyring{}, fmt.Errorf("line %d is %w", number, err)
		}
		if i := indexOfKey(keys, k.Fingerprint()); i >= 0 {
			return Keyring{}, fmt.Errorf("line %d repeats the key of line %d", number, lines[i])
		}
		if len(keys) == MaxKeys {
			return Keyring{}, fmt.Errorf("line %d is one key too many: the limit is %d", number, MaxKeys)
		}
		keys = append(keys, k)
		lines = append(lines, number)
	}
	return NewKeyring(keys...)
}

// IsKeyLine reports whether [ParseKeyring] treats line as a key, rather than as a comment or a blank line.
func IsKeyLine(line string) bool {
	line = strings.TrimSpace(line)
	return line != "" && line[0] != '#'
}

// indexOfKey returns the index of the key with fingerprint f, or -1.
func indexOfKey(keys []Key, f Fingerprint) int {
	return slices.IndexFunc(keys, func(k Key) bool { return k.Fingerprint() == f })
}

// Fingerprints returns the fingerprints of the keys, starting with the key in use.
func (r Keyring) Fingerprints() []Fingerprint {
	prints := make([]Fingerprint, len(r.keys))
	for i, k := range r.keys {
		prints[i] = k.Fingerprint()
	}
	return prints
}

// Has reports whether r contains the key with fingerprint f.
func (r Keyring) Has(f Fingerprint) bool { return indexOfKey(r.keys, f) >= 0 }

// Equal reports whether both rings have the same keys in the same order.
func (r Keyring) Equal(other Keyring) bool { return slices.Equal(r.keys, other.keys) }

// gossipSecrets returns the memberlist encryption key derived from each cluster key.
func (r Keyring) gossipSecrets() [][]byte { return r.derive(gossipUse) }

// TicketSecrets returns one secret per key for signing the tickets of event streams. The secrets reveal nothing about
// the keys.
func (r Keyring) TicketSecrets() [][]byte { return r.derive(ticketUse) }

func (r Keyring) derive(use string) [][]byte {
	secrets := make([][]byte, len(r.keys))
	for i, k := range r.keys {
		secrets[i] = k.derive(use)
	}
	return secrets
}

// Fingerprint is a short hash that identifies a key to operators without revealing it.
type Fingerprint = replication.Fingerprint

// Fingerprint returns the key's fingerprint.
func (k Key) Fingerprint() Fingerprint { return Fingerprint(k.derive(fingerprintUse)[:4]) }

// ParseFingerprint parses a fingerprint from the 8 hexadecimal digits that its String method returns.
func ParseFingerprint(text string) (f Fingerprint, err error) {
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != len(f) {
		return Fingerprint{}, fmt.Errorf("%q is not a key fingerprint (expected 8 hexadecimal digits)", text)
	}
	return Fingerprint(b), nil
}

// Key is the secret shared by the nodes of a cluster. It is never used directly: a separate key is derived for each
// purpose with HKDF-SHA256 (RFC 5869).
type Key struct{ secret [32]byte }

// ErrKey is wrapped by all errors from [ParseKey]. These errors never contain any part of the key.
var ErrKey = errors.New("not a cluster key (expected 32 random bytes in base64, 44 characters)")

// GenerateKey returns a new random key.
func GenerateKey() (k Key) {
	rand.Read(k.secret[:])
	return k
}

// ParseKey parses a key in the format of [Key.Text]. It ignores surrounding white space and a leading byte order mark.
func ParseKey(text string) (k Key, err error) {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
	if text == "" {
		return Key{}, fmt.Errorf("%w: it is empty", ErrKey)
	}
	b, err := base64.StdEncoding.Strict().DecodeString(text)
	if err != nil {
		return Key{}, fmt.Errorf("%w: %w", ErrKey, err)
	}
	if len(b) != len(k.secret) {
		return Key{}, fmt.Errorf("%w: it decodes to %d bytes", ErrKey, len(b))
	}
	copy(k.secret[:], b)
	if k.guessable() {
		return Key{}, fmt.Errorf("%w: all of its bytes are equal", ErrKey)
	}
	return k, nil
}

// guessable reports whether all bytes of k are equal, as in the zero Key.
func (k Key) guessable() bool {
	for _, b := range k.secret {
		if b != k.secret[0] {
			return false
		}
	}
	return true
}

// Text returns the key in standard base64, 44 characters.
func (k Key) Text() string { return base64.StdEncoding.EncodeToString(k.secret[:]) }

// String returns a placeholder, so that the key cannot leak into logs. Use [Key.Text] to get the key.
func (k Key) String() string { return "[cluster key]" }

// GoString returns the same placeholder as [Key.String].
func (k Key) GoString() string { return k.String() }

// LogValue implements [slog.LogValuer]. It returns the same placeholder as [Key.String].
func (k Key) LogValue() slog.Value { return slog.StringValue(k.String()) }

// HKDF info strings, one for each purpose of a key.
const (
	gossipUse      = "cartd gossip v1"
	authorityUse   = "cartd link authority v1"
	fingerprintUse = "cartd key fingerprint v1"
	ticketUse      = "cartd event tickets v1"
)

// derive returns the 32-byte subkey for the given purpose.
func (k Key) derive(use string) []byte {
	b, err := hkdf.Key(sha256.New, k.secret[:], nil, use, 32)
	if err != nil {
		panic(err) // HKDF fails only for lengths that SHA-256 cannot produce
	}
	return b
}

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

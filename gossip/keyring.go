package gossip

import (
	"encoding/hex"
	"errors"
	"fmt"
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

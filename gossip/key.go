package gossip

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"strings"
)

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

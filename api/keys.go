package api

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Scopes are what the holder of an API key may do; none is that of who has no key.
type Scopes uint8

const (
	// Storefront is for the back end of a shop: it may do everything with any cart, sets prices, and completes checkouts.
	Storefront Scopes = 1 << iota
	// Admin is for the back office: it lists, reads and erases carts and customers.
	Admin
)

var scopeNames = map[string]Scopes{"storefront": Storefront, "admin": Admin}

// ParseScopes reads the names of one scope or more, with commas between them.
func ParseScopes(text string) (all Scopes, err error) {
	for name := range strings.SplitSeq(text, ",") {
		scope, ok := scopeNames[name]
		if !ok {
			return 0, fmt.Errorf("unknown scope %q; valid scopes are storefront and admin", truncate(name))
		}
		all |= scope
	}
	return all, nil
}

func (s Scopes) String() string {
	var names []string
	for name, scope := range scopeNames {
		if s&scope != 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, ",")
}

// keyPrefix is what those who look for secrets in the wrong places find API keys by.
const keyPrefix = "cartd_"

// keyLength is that of an API key, in bytes.
const keyLength = len(keyPrefix) + 2*26

// NewKey draws an API key: 260 random bits in base32.
func NewKey() string { return keyPrefix + rand.Text() + rand.Text() }

// KeyLine returns the line of a key in the text of [ParseKeys].
func KeyLine(key string, scopes Scopes, name string) string {
	sum := sha256.Sum256([]byte(key))
	return strings.TrimSpace(hex.EncodeToString(sum[:]) + " " + scopes.String() + " " + name)
}

// MaxKeys is how many API keys a node takes.
const MaxKeys = 1000

// Keys are the API keys that are good. They are known by their SHA-256 alone.
type Keys struct {
	scopes map[keyHash]Scopes
	names  []string
}

// ParseKeys reads API keys, one a line: the SHA-256 of the key in hexadecimal, its scopes, and a name if it has one.
// Empty lines and those that begin with # are for people. No error repeats a hash, which may be a key by mistake.
//
// The error names the first line that is wrong. The keys of all other lines are returned with it.
func ParseKeys(text string) (*Keys, error) {
	k := &Keys{scopes: make(map[keyHash]Scopes), names: []string{}}
	var first error
	n := 0
	for line := range strings.Lines(text) {
		n++
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if err := k.add(strings.Fields(line)); err != nil && first == nil {
			first = fmt.Errorf("line %d: %w", n, err)
		}
	}
	return k, first
}

func (k *Keys) add(fields []string) error {
	var sum keyHash
	switch {
	case strings.HasPrefix(fields[0], keyPrefix):
		return errors.New("found an API key instead of its hash; use the hash line that cartd apikey printed, and keep the key secret")
	case len(fields[0]) != hex.EncodedLen(len(sum)):
		return errors.New("the first field must be a SHA-256 hash in hexadecimal")
	case len(fields) < 2 || len(fields) > 3:
		return errors.New("expected a SHA-256 hash, scopes and an optional name without spaces")
	case len(k.scopes) == MaxKeys:
		return fmt.Errorf("more than %d keys", MaxKeys)
	}
	if _, err := hex.Decode(sum[:], []byte(fields[0])); err != nil {
		return errors.New("the first field must be a SHA-256 hash in hexadecimal")
	}
	scopes, err := ParseScopes(fields[1])
	if err != nil {
		return err
	}
	name := "unnamed"
	if len(fields) == 3 {
		name = fields[2]
	}
	if !isVisibleASCII(name, 64) {
		return errors.New("the name must be 1 to 64 visible ASCII characters")
	}
	if k.scopes[sum] != 0 {
		return errors.New("duplicate key")
	}
	k.scopes[sum] = scopes
	k.names = append(k.names, name)
	return nil
}

// Equal reports whether the same keys are good for the same.
func (k *Keys) Equal(other *Keys) bool { return maps.Equal(k.scopes, other.scopes) }

// Names returns what the keys are called, in their order.
func (k *Keys) Names() []string { return k.names }

// keyHash is the SHA-256 of an API key.
type keyHash [sha256.Size]byte

// bearerKey returns the hash of the key in an Authorization header, if that has the form of one.
func bearerKey(authorization string) (hash keyHash, ok bool) {
	scheme, key, _ := strings.Cut(authorization, " ")
	if !strings.EqualFold(scheme, "Bearer") || len(key) != keyLength {
		return hash, false
	}
	return sha256.Sum256([]byte(key)), true
}

// scopesOf returns what the holder of a key may do. What the time of the look-up tells of the hashes of other keys, nobody
// can make a key from.
func (k *Keys) scopesOf(key keyHash) Scopes {
	if k == nil {
		return 0
	}
	return k.scopes[key]
}

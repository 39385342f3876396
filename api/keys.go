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

	"cartd/api/internal/strictjson"
)

// Scopes is the set of permissions of an API key. The zero value stands for a caller without a key.
type Scopes uint8

const (
	// Storefront is the scope for a shop's back end. It grants full access to any cart, including setting prices and
	// completing checkouts.
	Storefront Scopes = 1 << iota
	// Admin is the scope for the back office. In addition to the rights of [Support], it grants access to export and
	// erase personal data, and to read private metadata.
	Admin
	// Support is the scope for support staff. It grants access to list and read carts and checkouts, and to fail the
	// payment attempt of an expired checkout.
	Support
)

var scopeNames = map[string]Scopes{"storefront": Storefront, "admin": Admin, "support": Support}

// ParseScopes parses a comma-separated list of one or more scope names.
func ParseScopes(text string) (all Scopes, err error) {
	for name := range strings.SplitSeq(text, ",") {
		scope, ok := scopeNames[name]
		if !ok {
			return 0, fmt.Errorf("unknown scope %q; valid scopes are storefront, admin and support", strictjson.Truncate(name))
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

// keyPrefix starts every API key, so that secret scanners can detect leaked keys.
const keyPrefix = "cartd_"

// keyLength is the length of an API key, in bytes.
const keyLength = len(keyPrefix) + 2*26

// NewKey generates an API key with 260 random bits in base32.
func NewKey() string { return keyPrefix + rand.Text() + rand.Text() }

// KeyLine returns the line that registers key in a key file. See [ParseKeys] for the format.
func KeyLine(key string, scopes Scopes, name string) string {
	sum := sha256.Sum256([]byte(key))
	return strings.TrimSpace(hex.EncodeToString(sum[:]) + " " + scopes.String() + " " + name)
}

// MaxKeys is the maximum number of API keys that a node accepts.
const MaxKeys = 1000

// Keys is a set of valid API keys. It stores only their SHA-256 hashes.
type Keys struct {
	scopes map[keyHash]Scopes
	nameOf map[keyHash]string
	names  []string
}

// ParseKeys parses a key file. Each line contains a key's SHA-256 hash in hexadecimal, its scopes and an optional name.
// Blank lines and lines that start with # are ignored.
//
// The error identifies the first invalid line, and the keys from all valid lines are returned along with it. Errors
// never quote the hash field, which might contain a real key by mistake.
func ParseKeys(text string) (*Keys, error) {
	k := &Keys{scopes: make(map[keyHash]Scopes), nameOf: make(map[keyHash]string), names: []string{}}
	var first error
	n := 0
	for line := range strings.Lines(text) {
		n++
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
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
	k.nameOf[sum] = name
	k.names = append(k.names, name)
	return nil
}

// Equal reports whether k and other contain the same keys with the same scopes. It ignores their names.
func (k *Keys) Equal(other *Keys) bool { return maps.Equal(k.scopes, other.scopes) }

// Names returns the names of the keys, in file order.
func (k *Keys) Names() []string { return k.names }

// keyHash is the SHA-256 hash of an API key.
type keyHash [sha256.Size]byte

// keyIn returns the hash of the credential in an Authorization header, if it has the given scheme and the length of an
// API key.
func keyIn(authorization, scheme string) (hash keyHash, ok bool) {
	used, key, _ := strings.Cut(authorization, " ")
	if !strings.EqualFold(used, scheme) || len(key) != keyLength {
		return hash, false
	}
	return sha256.Sum256([]byte(key)), true
}

// scopesOf returns the scopes of the key with the given hash, or zero if the key is unknown. The lookup need not take
// constant time: its timing can leak only hashes, from which no key can be derived.
func (k *Keys) scopesOf(key keyHash) Scopes {
	if k == nil {
		return 0
	}
	return k.scopes[key]
}

// lookUp is like scopesOf, but also returns the key's name.
func (k *Keys) lookUp(key keyHash) (_ Scopes, name string) {
	if k == nil {
		return 0, ""
	}
	return k.scopes[key], k.nameOf[key]
}

package keyfile

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"cartd/cart/rules"
	"cartd/gossip"
	"cartd/internal/base/fileutil"
)

// OwnCustomerKey returns the path of the customer key that a standalone node generates for itself.
func OwnCustomerKey(dataDir string) string { return filepath.Join(dataDir, "cartd-customers.key") }

// ReadCustomerKey reads a customer key file.
func ReadCustomerKey(name string) (*rules.CustomerKey, error) { return FromFile(name).CustomerKey() }

// CustomerKey reads exactly one key, which may be surrounded by comments.
func (s Source) CustomerKey() (*rules.CustomerKey, error) {
	text, err := s.readText(maxKeyFile)
	if err != nil {
		return nil, err
	}
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return !gossip.IsKeyLine(line) })
	if len(lines) != 1 {
		return nil, fmt.Errorf("%s has %d non-comment lines; a customer key file must have exactly one", s, len(lines))
	}
	key, err := gossip.ParseKey(lines[0])
	if err != nil {
		return nil, fmt.Errorf("%s is not a customer key (expected 32 random bytes in base64, 44 characters)", s)
	}
	secret, err := base64.StdEncoding.DecodeString(key.Text())
	return (*rules.CustomerKey)(secret), err
}

// WriteCustomerKey atomically and durably creates or replaces a customer key file. Only its owner can read it. If the
// process runs as root, the file gets the owner of its directory.
func WriteCustomerKey(name string, key *rules.CustomerKey) error {
	line := base64.StdEncoding.EncodeToString(key[:]) + "\n"
	return fileutil.Replace(name, []byte(line), func(f *os.File) error {
		if info, err := os.Stat(filepath.Dir(name)); err == nil && os.Geteuid() == 0 {
			_ = fileutil.ChownLike(f, info) // best effort: even root may not be allowed to chown
		}
		return nil
	})
}

// CustomerFingerprint returns a short hash that identifies a key without revealing it.
func CustomerFingerprint(key *rules.CustomerKey) string {
	sum := sha256.Sum256(append([]byte("cartd customer key\x00"), key[:]...))
	return hex.EncodeToString(sum[:4])
}

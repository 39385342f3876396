package jwtauth

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"cartd/internal/base/fileutil"
)

const (
	// maxSavedAge is how long after their fetch saved keys may be loaded. A node that is down misses withdrawals.
	maxSavedAge = 24 * time.Hour
	// maxSavedSize leaves room for JSON escapes, which are up to six times as long as the characters in the fetched set.
	maxSavedSize = 8 * MaxKeySet
)

// keyFile holds the public keys that were last fetched from one provider, for a restart during its outage.
type keyFile struct {
	dir, name string
	keysURL   string // empty for discovery
}

// savedKeys is the content of a keyFile.
type savedKeys struct {
	FetchedAt time.Time       `json:"fetched_at"`
	Set       json.RawMessage `json:"set"`
	Checksum  string          `json:"checksum"`
}

// newKeyFile returns a provider's file in dir. Its name depends only on the issuer, so that the keys from a new URL
// replace those from the old one.
func newKeyFile(dir string, p *Provider) *keyFile {
	issuer := sha256.Sum256([]byte(p.Issuer))
	return &keyFile{dir: dir, name: fmt.Sprintf("cartd-jwks-%x.json", issuer[:8]), keysURL: p.KeysURL}
}

func (f *keyFile) path() string { return filepath.Join(f.dir, f.name) }

// checksum detects damage, and ties a set to the file's name and to the URL. The URL is not stored, because it may
// contain a secret.
func (f *keyFile) checksum(set []byte) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\x00%s\x00%s", f.name, f.keysURL, set))
	return hex.EncodeToString(sum[:])
}

// save replaces the file with keys. If there are none, or they cannot be written, it removes the file, which may contain
// a withdrawn key.
func (f *keyFile) save(keys *KeySet, fetchedAt time.Time) error {
	if len(keys.keys) == 0 {
		return f.remove()
	}
	if err := f.write(keys, fetchedAt); err != nil {
		return errors.Join(err, f.remove())
	}
	return nil
}

func (f *keyFile) write(keys *KeySet, fetchedAt time.Time) error {
	set, err := json.Marshal(map[string]any{"keys": keys.jwks})
	if err != nil {
		return err
	}
	content, err := json.Marshal(savedKeys{FetchedAt: fetchedAt.UTC(), Set: set, Checksum: f.checksum(set)})
	if err != nil {
		return err
	}
	return fileutil.Replace(f.path(), content, nil)
}

func (f *keyFile) remove() error {
	err := os.Remove(f.path())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return fileutil.SyncDir(f.dir)
}

// load returns the saved keys and the time of their fetch. If there is no file, the error is [fs.ErrNotExist].
func (f *keyFile) load(now time.Time) (*KeySet, time.Time, error) {
	saved, err := f.read()
	if err != nil {
		return nil, time.Time{}, err
	}
	if saved.Checksum != f.checksum(saved.Set) {
		return nil, time.Time{}, errors.New("the file is damaged, or was saved with another --jwks")
	}
	if age := now.Sub(saved.FetchedAt); age > maxSavedAge || age < -leeway {
		return nil, time.Time{}, fmt.Errorf("the keys were fetched at %s, which is not within the last %.0f hours",
			saved.FetchedAt.Format(time.RFC3339), maxSavedAge.Hours())
	}
	keys, err := ParseKeySet(saved.Set)
	if err != nil {
		return nil, time.Time{}, err
	}
	// In a read-only directory, the previous process could not have recorded a withdrawal.
	if err := f.write(keys, saved.FetchedAt); err != nil {
		return nil, time.Time{}, fmt.Errorf("the file cannot be replaced, so it may contain a withdrawn key: %w", err)
	}
	return keys, saved.FetchedAt, nil
}

func (f *keyFile) read() (saved savedKeys, err error) {
	info, err := os.Lstat(f.path())
	if err != nil {
		return savedKeys{}, err
	}
	if !fileutil.IsOwn(info) { // another user's keys could sign for any customer
		return savedKeys{}, errors.New("it is not a regular file of this process's user")
	}
	file, err := os.Open(f.path())
	if err != nil {
		return savedKeys{}, err
	}
	defer func() { _ = file.Close() }()
	if err := json.NewDecoder(io.LimitReader(file, maxSavedSize)).Decode(&saved); err != nil {
		return savedKeys{}, fmt.Errorf("the file is damaged: %w", err)
	}
	return saved, nil
}

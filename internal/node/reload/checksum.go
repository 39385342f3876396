package reload

import (
	"crypto/sha256"
	"encoding/hex"
	"io"
	"io/fs"
	"os"
)

// Checksum returns the start of the SHA-256 of the products file that is in use, or "" if it is unknown.
func (w *Watch) Checksum() string {
	if w.checksum == nil {
		return ""
	}
	return *w.checksum.Load()
}

// checksumOf returns the checksum of a version of a file, or "" if that version cannot be read again.
func checksumOf(path string, version fs.FileInfo) string {
	if !version.Mode().IsRegular() {
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer func() { _ = f.Close() }()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return ""
	}
	if info, err := f.Stat(); err != nil || !sameVersion(info, version) {
		return ""
	}
	return hex.EncodeToString(h.Sum(nil)[:4])
}

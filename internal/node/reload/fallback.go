package reload

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/internal/base/fileutil"
	"cartd/internal/ops/status"
)

// saveRetry is the interval between attempts to save the copy of a products file.
const saveRetry = time.Minute

// fallback keeps a copy of the last accepted version of a products file. Watch.loading guards its fields.
type fallback struct {
	file *catalogFile
	path string

	saved    fs.FileInfo // the version that the copy has, or nil
	failed   fs.FileInfo // the version that could not be saved, or nil
	failedAt time.Time
	loaded   fs.FileInfo // the copy, if the node started with it
}

// CatalogWithFallback is like [Catalog], but keeps a copy of each accepted version in dir. If the file cannot be loaded, it
// loads that copy. It writes nothing before [Watch.SaveCopy] or [Watch.Reload].
func CatalogWithFallback(c CatalogSource, dir string, current *atomic.Pointer[rules.Catalogue], log *slog.Logger) (*Watch, error) {
	f := &catalogFile{CatalogSource: c, read: c.Read, current: current, log: log}
	w := f.watch()
	// The name has the flag, so that prices are never read in the other flag's units.
	w.fallback = &fallback{file: f, path: filepath.Join(dir, "cartd-"+c.Flag()+".accepted")}
	_, rejection := f.load()
	if rejection == nil {
		return w, nil
	}
	if err := w.fallback.load(); err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			log.Error("cannot load the copy of the last accepted products file; correct the products file", "error", err)
		}
		return nil, c.flagError(rejection)
	}
	f.err = rejection
	w.status = status.File{Failures: 1, LastError: rejection.Error()}
	log.Error("cannot load the products file; starting with the last accepted products; "+
		"fix the file or its permissions, and the node reloads it by itself", "file", c.File, "error", rejection)
	return w, nil
}

// SaveCopy brings the copy of [CatalogWithFallback] up to date. It does nothing for other files.
func (w *Watch) SaveCopy() {
	w.loading.Lock()
	defer w.loading.Unlock()
	state := w.fallback.update()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.status.Fallback = state
}

// load applies the copy as if it were a version of the file.
func (b *fallback) load() error {
	info, err := os.Stat(b.path)
	if err != nil {
		return err
	}
	source := b.file.CatalogSource
	source.File = b.path
	report, err := source.Read()
	if err != nil {
		return err
	}
	b.saved, b.loaded = info, info
	return b.file.accept(b.path, &catalogVersion{info, report})
}

// update saves the version that is in use, if necessary. It returns nil if b is nil or that version has no copy.
func (b *fallback) update() *status.Fallback {
	if b == nil {
		return nil
	}
	version := b.file.accepted
	backingOff := version == b.failed && time.Since(b.failedAt) < saveRetry
	if backingOff || !version.Mode().IsRegular() {
		return nil
	}
	if version != b.saved {
		if err := b.save(); err != nil {
			b.discard(version, err)
			return nil
		}
		b.saved = version
	}
	return &status.Fallback{InUse: version == b.loaded, Modified: version.ModTime()}
}

func (b *fallback) save() error {
	want := *b.file.checksum.Load()
	info, err := os.Stat(b.path)
	upToDate := err == nil && want != "" && checksumOf(b.path, info) == want
	if upToDate {
		return nil
	}
	source, err := os.Open(b.file.File)
	if err != nil {
		return err
	}
	defer source.Close() //nolint:errcheck // it was only read
	return fileutil.ReplaceFrom(b.path, source, func(*os.File) error {
		after, err := source.Stat()
		if err == nil && !sameVersion(after, b.file.accepted) {
			return errors.New("the file has changed since it was accepted")
		}
		return err
	})
}

// discard removes the copy after a failure to save version. A restart must not bring back prices and limits that the shop
// has replaced.
func (b *fallback) discard(version fs.FileInfo, cause error) {
	if err := os.Remove(b.path); !errors.Is(err, fs.ErrNotExist) {
		cause = errors.Join(cause, err)
	}
	if version != b.failed {
		b.file.log.Warn("cannot save the copy for --products-fallback, so a restart needs a valid products file; retrying", "error", cause)
	}
	b.failed, b.failedAt = version, time.Now()
}

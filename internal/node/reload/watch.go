package reload

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"cartd/internal/base/fileutil"
	"cartd/internal/ops/status"
)

// Every is how often a node looks whether its files have changed. Not every change of a file can be noticed
// otherwise: Kubernetes replaces a link to a directory above it.
const Every = time.Second

// Watch has a node follow one of its files.
type Watch struct {
	file   string
	secret bool          // others should not be able to read it
	every  time.Duration // it is looked at; 0: Every
	// load puts to use what the file has, and returns what the log is to say of it, or nil where nothing is new. After
	// an error all is as it was, unless that is a partlyTaken.
	load func() (news any, err error)
	log  *slog.Logger

	loading sync.Mutex // one load at a time; it may take long, and the status is read meanwhile
	mu      sync.Mutex
	status  status.File
}

// refusedChange is an error of a file that is no good in the place of the one before it. A node would start with it.
type rejectedChangeError struct{ error }

// partlyTaken is an error of a file whose good lines are in use all the same, and nothing that was in it before.
type partialLoadError struct{ error }

// Run loads the file again and again, and at SIGHUP, until ctx ends. What cannot be read twice, a pipe, it leaves alone.
func (w *Watch) Run(ctx context.Context) {
	info, err := os.Stat(w.file)
	if err == nil && !info.Mode().IsRegular() {
		w.log.Info("not a regular file; it was read at startup and will not be reloaded", "file", w.file)
		return
	}
	if err == nil && w.secret && fileutil.OthersMayRead(info) {
		w.log.Warn("every user of this machine can read this key file; restrict its permissions", "file", w.file, "mode", info.Mode().Perm().String())
	}
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	defer signal.Stop(hangup)
	ticker := time.NewTicker(cmp.Or(w.every, Every))
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-hangup:
		case <-ctx.Done():
			return
		}
		w.Reload()
	}
}

// Reload follows the file once.
func (w *Watch) Reload() {
	w.loading.Lock()
	defer w.loading.Unlock()
	summary, err := w.load()
	w.mu.Lock()
	defer w.mu.Unlock()
	if summary != nil {
		w.status.Changes++
		w.log.Info("reloaded a changed file", "file", w.file, "has", summary)
	}
	message := ""
	if err != nil {
		message = err.Error()
	}
	w.status.PartlyTaken = errors.As(err, new(partialLoadError))
	if message != "" && message != w.status.LastError {
		w.status.Failures++
		if w.status.PartlyTaken {
			w.log.Error("reload found errors; using only the valid entries of the file", "file", w.file, "error", message)
		} else {
			w.log.Error("reload failed; keeping the previous contents", "file", w.file, "error", message)
		}
	}
	w.status.LastError, w.status.GoodAtStart = message, errors.As(err, new(rejectedChangeError))
}

// Status returns what there is to see of the file.
func (w *Watch) Status() status.File {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.status
}

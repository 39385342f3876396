package main

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"
)

// filesEvery is how often a node looks whether its files have changed. Not every change of a file can be noticed
// otherwise: Kubernetes replaces a link to a directory above it.
const filesEvery = time.Second

// fileWatch has a node follow one of its files.
type fileWatch struct {
	file   string
	secret bool          // others should not be able to read it
	every  time.Duration // it is looked at; 0: filesEvery
	// load puts to use what the file has, and returns what the log is to say of it, or nil where nothing is new. After
	// an error all is as it was, unless that is a partlyTaken.
	load func() (news any, err error)
	log  *slog.Logger

	loading sync.Mutex // one load at a time; it may take long, and the status is read meanwhile
	mu      sync.Mutex
	status  fileStatus
}

// refusedChange is an error of a file that is no good in the place of the one before it. A node would start with it.
type refusedChange struct{ error }

// partlyTaken is an error of a file whose good lines are in use all the same, and nothing that was in it before.
type partlyTaken struct{ error }

// run loads the file again and again, and at SIGHUP, until ctx ends. What cannot be read twice, a pipe, it leaves alone.
func (w *fileWatch) run(ctx context.Context) {
	info, err := os.Stat(w.file)
	if err == nil && !info.Mode().IsRegular() {
		w.log.Info("this is not a regular file: it was read at the start and will not be read again", "file", w.file)
		return
	}
	if err == nil && w.secret && othersMayRead(info) {
		w.log.Warn("every user of this machine can read these keys", "file", w.file, "mode", info.Mode().Perm().String())
	}
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	defer signal.Stop(hangup)
	ticker := time.NewTicker(cmp.Or(w.every, filesEvery))
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-hangup:
		case <-ctx.Done():
			return
		}
		w.reload()
	}
}

// reload follows the file once.
func (w *fileWatch) reload() {
	w.loading.Lock()
	defer w.loading.Unlock()
	news, err := w.load()
	w.mu.Lock()
	defer w.mu.Unlock()
	if news != nil {
		w.status.Changes++
		w.log.Info("a file has changed, and is in use as it is now", "file", w.file, "has", news)
	}
	said := ""
	if err != nil {
		said = err.Error()
	}
	w.status.PartlyTaken = errors.As(err, new(partlyTaken))
	if said != "" && said != w.status.LastError {
		w.status.Failures++
		if w.status.PartlyTaken {
			w.log.Error("a file is no good: only its good lines are in use", "file", w.file, "error", said)
		} else {
			w.log.Error("a file is no good: what was in it before stays in use", "file", w.file, "error", said)
		}
	}
	w.status.LastError, w.status.GoodAtStart = said, errors.As(err, new(refusedChange))
}

// read returns what there is to see of the file.
func (w *fileWatch) read() fileStatus {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.status
}

// fileStatus tells how a file was read since the start.
type fileStatus struct {
	Changes     int64  `json:"changes"`
	Failures    int64  `json:"failures"`                // changes that left it no good
	LastError   string `json:"last_error,omitempty"`    // why it is no good at present
	GoodAtStart bool   `json:"good_at_start,omitempty"` // in spite of LastError
	PartlyTaken bool   `json:"partly_taken,omitempty"`  // its good lines are in use, not what was in it before
}

// summary returns why the file is no good in one line, or "".
func (s fileStatus) summary() string {
	if first, _, more := strings.Cut(s.LastError, "\n"); more {
		return first + " (the log has more)"
	}
	return s.LastError
}

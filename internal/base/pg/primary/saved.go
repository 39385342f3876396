package primary

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"sync"

	"cartd/internal/base/fileutil"
)

// maxSavedSize is the size limit of the file with the saved choice, in bytes.
const maxSavedSize = 64 << 10

// savedChoice is the last server on which a process may have written. A file keeps it, because a node that starts while that
// server is down has no other way to recognize an old primary. It is zero if there is none.
type savedChoice struct {
	System   int64    `json:"system,string"`
	Timeline int64    `json:"timeline"`
	Host     string   `json:"host"`
	Routes   []string `json:"routes"` // see choice.routes
}

// excludes reports whether s, one of the surveyed servers, lacks writes that the saved server may still have.
func (saved savedChoice) excludes(s server, servers []server) bool {
	isOlder := s.system == saved.System && s.timeline < saved.Timeline
	isRestored := slices.Contains(saved.Routes, s.host)
	if !isOlder || isRestored {
		return false
	}

	// If the host now has another primary, the operators have given up that timeline while this node was away. A standby shows
	// nothing, because a failover tool may start the same server as one before it promotes it again.
	return slices.ContainsFunc(servers, func(other server) bool {
		hasTimeline := other.system == saved.System && other.timeline >= saved.Timeline
		return other.host == saved.Host && (other.err != nil || other.standby || hasTimeline)
	})
}

// choiceFile is the file with the saved choice. The zero value stores nothing.
type choiceFile struct {
	path string

	mu      sync.Mutex // held while the file is written
	content savedChoice
	failing bool
}

// Remember makes the chooser keep its choice in the file at path, and continue from the choice that is there. It must precede the
// first connection.
//
// It deletes a choice whose host is no longer among several hosts. That is how operators accept an old primary, and the choice
// must not return when they list the host again.
func (c *Chooser) Remember(path string) {
	c.file.path = path
	saved, err := readChoice(path)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil {
		c.log.Warn("cannot read the saved timeline of the database, so this start may use an old primary", "file", path, "error", err)
		return
	}

	if len(c.hosts) > 1 && slices.Contains(c.hosts, saved.Host) {
		c.saved, c.file.content = saved, saved
		return
	}
	if err := os.Remove(path); err != nil {
		c.log.Warn("cannot delete the saved timeline of a server that the URL no longer lists; delete the file", "error", err)
	}
}

func readChoice(path string) (saved savedChoice, _ error) {
	f, err := os.Open(path)
	if err != nil {
		return saved, err
	}
	defer f.Close() //nolint:errcheck // read-only file

	err = json.NewDecoder(io.LimitReader(f, maxSavedSize)).Decode(&saved)
	return saved, err
}

// saveChoice brings the file up to date. After a failure, the next survey tries again.
func (c *Chooser) saveChoice() {
	if c.file.path == "" {
		return
	}
	c.file.mu.Lock()
	defer c.file.mu.Unlock()

	c.mu.Lock()
	saved := c.saved
	c.mu.Unlock()

	c.file.writeLocked(saved, c.log)
}

func (f *choiceFile) writeLocked(saved savedChoice, log *slog.Logger) {
	if reflect.DeepEqual(saved, f.content) {
		return
	}

	text, _ := json.Marshal(saved) // numbers and strings always encode
	err := fileutil.Replace(f.path, append(text, '\n'), nil)
	if err == nil {
		f.content = saved
	} else if !f.failing {
		log.Warn("cannot save the timeline of the database, so the next start may use an old primary; "+
			"check that --data-dir is writable and has free space", "error", err)
	}
	f.failing = err != nil
}

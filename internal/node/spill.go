package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"cartd/cart"
	"cartd/cart/spill"
	"cartd/gossip"
	"cartd/internal/base/fileutil"
	"cartd/internal/ops/status"
)

// What this file has is for nodes that stop while their database is away: perhaps all of them, and none takes anything
// from another one. What a node holds and its store lacks it writes to a file, at once, and whoever starts there next takes
// that up. In between the file goes as soon as the store has everything, or enough other nodes do.

// UnsavedPrefix is what the names of files of unsaved writes begin with.
const UnsavedPrefix = "cartd-unsaved-"

// unsavedFiles are those whose content this node holds, and its store lacked when they were written.
type spillFiles struct {
	mu       sync.Mutex
	files    []spillFile
	sequence int // of the last that was named
}

type spillFile struct {
	path    string
	dirRank int       // its place among the folders
	adopted bool      // it was taken up
	carts   []cart.ID // then: those that the store may lack
}

const (
	// savedEvery is how often a node that took up something looks whether its store has it.
	checkSavedEvery = time.Second
	// pruneEvery is how often a file that has to stay is rid of carts that were saved or erased.
	pruneEvery = 5 * time.Minute
	// A file that nobody has written to for so long, and that has not got its name, is what a node left that was killed.
	partialFileTimeout = 10 * time.Second
)

// unsavedFolders returns where files of unsaved writes may be, the best place first. What is in the temporary folder may be
// gone after a reboot.
func (c *Config) spillDirs() []string {
	if c.usesDataDir() {
		return []string{c.DataDir, os.TempDir()}
	}
	return []string{os.TempDir()}
}

// unsavedName returns a new name for a file: it tells the region, and the cluster by the fingerprint of the key in use.
func (n *Node) nextSpillNameLocked() string {
	self := n.region.Status().Self
	n.spills.sequence++
	return fmt.Sprintf("%s%s-%v-%s-%d", UnsavedPrefix, self.Region, self.Keys[0], status.StartID(self.Start), n.spills.sequence)
}

// isOfRegion reports whether a file is one of this region, by its name.
func (n *Node) isOwnRegionSpill(name string) bool {
	self := n.region.Status().Self
	return slices.ContainsFunc(self.Keys, func(key gossip.Fingerprint) bool {
		return strings.HasPrefix(name, fmt.Sprintf("%s%s-%v-", UnsavedPrefix, self.Region, key))
	})
}

// keepUnsaved writes what this node holds and its store lacks to a file, and deletes those that this one makes up for: all
// that are in no better place. It returns its path, or none where nothing is lacking, or an error where it is nowhere.
func (n *Node) writeSpill() (path string, err error) {
	u := &n.spills
	u.mu.Lock()
	defer u.mu.Unlock()
	var errs []error
	for i, dir := range n.config.spillDirs() {
		path := filepath.Join(dir, n.nextSpillNameLocked())
		err := os.MkdirAll(dir, 0o700)
		written := 0
		if err == nil {
			written, err = spill.Write(path, n.unsavedChanges())
		}
		if err != nil {
			errs = append(errs, err)
			continue
		}
		u.removeLocked(func(f *spillFile) bool { return f.dirRank >= i || written == 0 })
		if written == 0 {
			return "", nil
		}
		u.files = append(u.files, spillFile{path: path, dirRank: i})
		return path, nil
	}
	err = errors.Join(errs...)
	n.log.Error("cannot write unsaved writes to a spill file", "error", err)
	return "", err
}

// lacking yields what this node holds and its store lacks.
func (n *Node) unsavedChanges() iter.Seq[spill.Change] {
	return func(yield func(spill.Change) bool) {
		n.service.EachLacking(func(id [16]byte, payload []byte) bool { return yield(spill.Change{ID: id, Payload: payload}) })
	}
}

// remove deletes the files for which gone holds. The mutex is held.
func (u *spillFiles) removeLocked(gone func(*spillFile) bool) {
	u.files = slices.DeleteFunc(u.files, func(f spillFile) bool {
		if !gone(&f) {
			return false
		}
		_ = os.Remove(f.path) // else the next start takes it up once more, which changes nothing
		return true
	})
}

// clear deletes all files: others have what is in them.
func (u *spillFiles) clear() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.removeLocked(func(*spillFile) bool { return true })
}

// takeUpUnsaved takes up what nodes of this region held when they ended here, and what their store lacked. It reports
// whether a file is left that may still be written to.
func (n *Node) adoptSpills() (rescan bool) {
	n.spills.mu.Lock()
	defer n.spills.mu.Unlock()
	for i, dir := range n.config.spillDirs() {
		found, _ := os.ReadDir(dir) // there may be none
		for _, entry := range found {
			name, path := entry.Name(), filepath.Join(dir, entry.Name())
			info, err := entry.Info()
			switch {
			case err != nil || !strings.HasPrefix(name, UnsavedPrefix) || n.spills.hasLocked(path):
			case !fileutil.IsOwn(info):
				n.log.Warn("skipping a spill file that belongs to another user; its unsaved writes are not loaded", "file", path)
			case !n.isOwnRegionSpill(name):
				n.log.Warn("skipping a spill file of another region or cluster; use cartd restore to merge it into its store", "file", path)
			case spill.IsPart(name) && time.Since(info.ModTime()) < partialFileTimeout:
				rescan = true
			default:
				n.adoptSpillLocked(path, i)
			}
		}
	}
	return rescan
}

func (u *spillFiles) hasLocked(path string) bool {
	return slices.ContainsFunc(u.files, func(f spillFile) bool { return f.path == path })
}

// takeUp takes up the content of a file. It gets another name first: who wrote it may still be there, and delete it.
func (n *Node) adoptSpillLocked(path string, dirRank int) {
	f := spillFile{path: filepath.Join(filepath.Dir(path), n.nextSpillNameLocked()), dirRank: dirRank, adopted: true}
	if spill.IsPart(path) {
		f.path = spill.Part(f.path)
	}
	switch err := os.Rename(path, f.path); {
	case errors.Is(err, os.ErrNotExist): // another node was faster
		return
	case err != nil:
		f.path = path
	}
	var failure error
	for change, err := range spill.Read(f.path) {
		if err == nil {
			err = n.service.TakeUp(change.ID, change.Payload)
		}
		switch {
		case err == nil:
			f.carts = append(f.carts, change.ID)
		case errors.Is(err, cart.ErrNewer):
			failure = err
			n.log.Warn("a spill file has writes from a newer release; upgrade this node to load them", "file", f.path, "error", err)
		case !spill.IsPart(path): // which ends somewhere
			failure = err
		}
	}
	n.log.Info("loaded unsaved writes from a spill file", "carts", len(f.carts), "file", f.path)
	if failure != nil {
		n.log.Error("cannot load all writes from a spill file; keeping the file", "file", f.path, "error", failure)
		return
	}
	n.spills.files = append(n.spills.files, f)
}

// settleUnsaved deletes what was taken up as soon as the store has it. With again it looks once more for files that were
// being written to.
func (n *Node) cleanUpSpills(ctx context.Context, rescan bool) {
	ticker := time.NewTicker(checkSavedEvery)
	defer ticker.Stop()
	pruning := time.NewTicker(pruneEvery)
	defer pruning.Stop()
	for began := time.Now(); ; {
		select {
		case <-pruning.C:
			n.pruneSpills()
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		if rescan && time.Since(began) > partialFileTimeout {
			began, rescan = time.Now(), n.adoptSpills()
		}
		if n.removeSavedSpills() == 0 && !rescan {
			return
		}
	}
}

// forgetSaved deletes files that were taken up and whose content the store has, and returns how many are left.
func (n *Node) removeSavedSpills() int {
	u := &n.spills
	u.mu.Lock()
	defer u.mu.Unlock()
	for i := range u.files {
		f := &u.files[i]
		for len(f.carts) > 0 && n.service.Saved(f.carts[0]) {
			f.carts = f.carts[1:]
		}
	}
	u.removeLocked(func(f *spillFile) bool { return f.adopted && len(f.carts) == 0 })
	return len(u.files)
}

// pruneUnsaved sees to it that the files that were taken up keep no erased cart, however long the store lacks the others.
func (n *Node) pruneSpills() {
	n.spills.mu.Lock()
	defer n.spills.mu.Unlock()
	for _, f := range n.spills.files {
		if !f.adopted {
			continue
		}
		if err := n.pruneSpill(f.path); err != nil && !errors.Is(err, os.ErrNotExist) { // else another node has taken it up
			n.log.Warn("cannot remove erased carts from a spill file; will retry", "file", f.path, "error", err)
		}
	}
}

// prune writes a file anew without the carts that the store has, and with the erasure in the place of those that are erased.
func (n *Node) pruneSpill(path string) error {
	var kept []spill.Change
	changed := false
	for c, err := range spill.Read(path) {
		if err != nil && (!spill.IsPart(path) || !errors.Is(err, spill.ErrDamaged)) {
			return err
		}
		if err != nil || n.service.Saved(c.ID) {
			changed = true
			continue
		}
		if erasure := n.service.Erasure(c.ID); erasure != nil && !bytes.Equal(c.Payload, erasure) {
			c.Payload, changed = erasure, true
		}
		kept = append(kept, c)
	}
	if !changed {
		return nil
	}
	_, err := spill.Write(path, slices.Values(kept))
	return err
}

package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"cartd/cart/rules"
	"cartd/cart/spill"
	"cartd/cart/store"
	"cartd/internal/base/fileutil"
	"cartd/internal/ops/status"
)

// UnsavedPrefix is the prefix of the names of spill files, which hold a stopped node's unsaved changes.
const UnsavedPrefix = "cartd-unsaved-"

// spillFiles tracks the spill files that this node has written or adopted. The node also holds their changes in memory.
//
// Spill files protect writes if nodes stop during a database outage. All nodes may stop at once, so that none can hand
// its changes to a peer. A stopping node therefore writes its unsaved changes to a file right away, and the next node
// that starts with the same directory adopts that file. A file is deleted as soon as the store, or enough peers, have
// its changes.
type spillFiles struct {
	mu       sync.Mutex
	files    []spillFile
	sequence int // number in the most recent file name
}

type spillFile struct {
	path    string
	dirRank int        // index of its directory in spillDirs; lower is better
	adopted bool       // it was left by another process
	carts   []rules.ID // if adopted, the carts that may still be unsaved
}

const (
	// checkSavedEvery is how often the node checks whether the store has the changes of its adopted files.
	checkSavedEvery = time.Second
	// pruneEvery is how often saved and erased carts are removed from adopted files that are still needed.
	pruneEvery = 5 * time.Minute
	// partialFileTimeout is how long a file with a temporary name must be unmodified before it is adopted. By then, its
	// writer must have been killed.
	partialFileTimeout = 10 * time.Second
)

// spillDirs returns the directories for spill files, in order of preference. The temporary directory comes last,
// because a reboot may clear it. A standalone node uses only its own directory.
func (c *Config) spillDirs() []string {
	if c.Cluster.Keys == nil {
		return []string{c.DataDir}
	}
	if c.usesDataDir() {
		return []string{c.DataDir, os.TempDir()}
	}
	return []string{os.TempDir()}
}

// spillPrefixes returns the prefixes of the spill files that this node may adopt. It writes files with the first. In a
// cluster, they name the region and the fingerprint of a cluster key.
func (n *Node) spillPrefixes() (prefixes []string) {
	if n.region == nil {
		return n.databaseSpillPrefixes()
	}
	self := n.region.Status().Self
	for _, key := range self.Keys {
		prefixes = append(prefixes, fmt.Sprintf("%s%s-%v-", UnsavedPrefix, self.Region, key))
	}
	return prefixes
}

// nextSpillNameLocked returns a new, unique name for a spill file. n.spills.mu must be held.
func (n *Node) nextSpillNameLocked() string {
	process := rand.Uint64()
	if n.region != nil {
		process = n.region.Status().Self.Start
	}
	n.spills.sequence++
	return fmt.Sprintf("%s%s-%d", n.spillPrefixes()[0], status.StartID(process), n.spills.sequence)
}

// isOwnSpill reports whether a spill file comes from this cluster and region, or from this standalone node's database.
func (n *Node) isOwnSpill(name string) bool {
	return slices.ContainsFunc(n.spillPrefixes(), func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// writeSpill writes all unsaved changes to a new spill file in the first directory that works, and returns its path. It
// deletes the files that the new one supersedes, except those in a more preferred directory. If nothing is unsaved, it
// deletes all files and returns "". It logs and returns an error if no directory is writable.
func (n *Node) writeSpill() (path string, err error) {
	u := &n.spills
	u.mu.Lock()
	defer u.mu.Unlock()
	if n.mayHaveWrongDatabase() { // leave the adopted files to the next start
		u.files = slices.DeleteFunc(u.files, func(f spillFile) bool { return f.adopted })
	}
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
	n.log.Error("cannot write unsaved writes to a spill file; they may be lost unless the database or peers receive them; "+
		"check free space and permissions in the data directory and TMPDIR", "error", err)
	return "", err
}

// unsavedChanges iterates over the changes that this node holds and the store does not have. On a standalone node, it
// includes those that a failover may lose.
func (n *Node) unsavedChanges() iter.Seq[spill.Change] {
	return func(yield func(spill.Change) bool) {
		more := true
		add := func(id [16]byte, payload []byte) bool {
			more = yield(spill.Change{ID: id, Payload: payload})
			return more
		}
		n.service.EachLacking(add)
		if more && n.region == nil {
			n.service.EachRetained(add)
		}
	}
}

// removeLocked deletes and forgets the files for which gone returns true. u.mu must be held.
func (u *spillFiles) removeLocked(gone func(*spillFile) bool) {
	u.files = slices.DeleteFunc(u.files, func(f spillFile) bool {
		if !gone(&f) {
			return false
		}
		_ = os.Remove(f.path) // on failure, the next start adopts the file again, which is harmless
		return true
	})
}

// clear deletes all spill files. It is called once the store or enough peers have their changes.
func (u *spillFiles) clear() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.removeLocked(func(*spillFile) bool { return true })
}

// adoptSpills loads the spill files that earlier nodes of this region left in spillDirs. It reports whether it skipped
// a partial file that may still be being written, in which case the caller should try again later.
func (n *Node) adoptSpills() (rescan bool) {
	n.spills.mu.Lock()
	defer n.spills.mu.Unlock()
	for i, dir := range n.config.spillDirs() {
		found, _ := os.ReadDir(dir) // the directory may not exist
		for _, entry := range found {
			name, path := entry.Name(), filepath.Join(dir, entry.Name())
			info, err := entry.Info()
			isNewSpill := strings.HasPrefix(name, UnsavedPrefix) && !n.spills.hasLocked(path)
			switch {
			case err != nil || !isNewSpill:
			case !fileutil.IsOwn(info):
				n.log.Warn("skipping a spill file that belongs to another user; its unsaved writes are not loaded; "+
					"start a node as that user, or import the file with cartd restore", "file", path)
			case !n.isOwnSpill(name):
				n.log.Warn("skipping a spill file of another region or cluster, or of another database; use cartd restore to merge it into its store", "file", path)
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

// adoptSpillLocked loads the changes in one spill file into the cart service. It renames the file first, because the
// process that wrote it may still be running and could delete it. If some changes cannot be loaded, this process does
// not track or delete the file, so a later start can try again. A partly written file is expected to be truncated, and
// is tracked unless it has changes from a newer release. n.spills.mu must be held.
func (n *Node) adoptSpillLocked(path string, dirRank int) {
	f := spillFile{path: filepath.Join(filepath.Dir(path), n.nextSpillNameLocked()), dirRank: dirRank, adopted: true}
	if spill.IsPart(path) {
		f.path = spill.Part(f.path)
	}
	switch err := os.Rename(path, f.path); {
	case errors.Is(err, os.ErrNotExist): // another node adopted it first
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
		case errors.Is(err, store.ErrNewer):
			failure = err
			n.log.Warn("a spill file has writes from a newer release; upgrade this node to load them", "file", f.path, "error", err)
		case !spill.IsPart(path): // a partial file is expected to be truncated
			failure = err
		}
	}
	n.log.Info("loaded unsaved writes from a spill file", "carts", len(f.carts), "file", f.path)
	if failure != nil {
		n.log.Error("cannot load all writes from a spill file; keeping the file; "+
			"the next start tries again, or you can import it with cartd restore", "file", f.path, "error", failure)
		return
	}
	n.spills.files = append(n.spills.files, f)
}

// cleanUpSpills deletes adopted files as the store receives their changes, and returns when none is left or ctx is
// done. If rescan is set, it also adopts the partial files that adoptSpills skipped.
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
			began = time.Now()
			rescan = n.adoptSpills()
		}
		left := n.removeSavedSpills()
		if left == 0 && !rescan {
			return
		}
	}
}

// removeSavedSpills deletes the adopted files whose carts have all been saved, and returns the number of remaining
// files.
func (n *Node) removeSavedSpills() int {
	u := &n.spills
	u.mu.Lock()
	defer u.mu.Unlock()
	if n.mayHaveWrongDatabase() {
		return len(u.files)
	}
	for i := range u.files {
		f := &u.files[i]
		for len(f.carts) > 0 && n.service.Saved(f.carts[0]) {
			f.carts = f.carts[1:]
		}
	}
	u.removeLocked(func(f *spillFile) bool { return f.adopted && len(f.carts) == 0 })
	return len(u.files)
}

// pruneSpills removes saved and erased carts from all adopted files. Otherwise an erased cart's data would stay on disk
// for as long as any other cart in the same file is unsaved.
func (n *Node) pruneSpills() {
	n.spills.mu.Lock()
	defer n.spills.mu.Unlock()
	for _, f := range n.spills.files {
		if !f.adopted || n.mayHaveWrongDatabase() {
			continue
		}
		if err := n.pruneSpill(f.path); err != nil && !errors.Is(err, os.ErrNotExist) { // a missing file was adopted by another node
			n.log.Warn("cannot remove erased carts from a spill file; will retry", "file", f.path, "error", err)
		}
	}
}

// pruneSpill rewrites a spill file without the carts that have been saved, and with tombstones in place of erased
// carts.
func (n *Node) pruneSpill(path string) error {
	var kept []spill.Change
	changed := false
	for c, err := range spill.Read(path) {
		truncatedPart := spill.IsPart(path) && errors.Is(err, spill.ErrDamaged)
		if err != nil && !truncatedPart {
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

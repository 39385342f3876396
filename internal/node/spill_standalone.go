package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"

	"cartd/internal/base/retry"
)

// A standalone node has no peer that could take its retained writes. If it stops while its database is down, a failover may
// lose them, so it leaves them in a spill file. The file's name identifies the database.

// databaseSpillPrefixes returns the prefix of this standalone node's spill files, or none if its database is not identified.
func (n *Node) databaseSpillPrefixes() []string {
	if n.database == nil {
		return nil
	}
	l := n.database.Landmarks()
	unknown := l.Database == "" && l.Made == 0
	if unknown || l.Foreign() {
		return nil
	}
	identity := cmp.Or(l.Database, strconv.FormatInt(l.Made, 10)) // a failover changes neither
	hash := sha256.Sum256([]byte(identity))
	return []string{fmt.Sprintf("%sstandalone-%x-", UnsavedPrefix, hash[:8])}
}

// adoptStandaloneSpills loads the spill files of this node's database. Until the database has been inspected, its
// fingerprint is that of the previous process.
func (n *Node) adoptStandaloneSpills(ctx context.Context) {
	db := n.database
	if db == nil || !n.config.HasDataDir {
		return
	}
	if db.Inspect(ctx) == nil { // before any request can see a cart without these writes
		rescan := n.adoptSpills()
		n.background(func(ctx context.Context) { n.cleanUpSpills(ctx, rescan) })
		return
	}
	n.background(func(ctx context.Context) {
		for retry.Sleep(ctx, inspectEvery) {
			if db.Inspect(ctx) == nil {
				n.cleanUpSpills(ctx, n.adoptSpills())
				return
			}
		}
	})
}

// protectRetained gives the database's standbys a moment to receive the last writes of a standalone node. If the database is
// down, it spills them. It never fails the shutdown, because the database had acknowledged them.
func (n *Node) protectRetained(ctx context.Context) error {
	if n.config.DatabaseURL == "" {
		return nil
	}
	if n.databaseErr() == nil {
		_ = n.service.Flush(ctx) // closeService reports any unsaved changes
	}
	if n.config.DatabaseLag == 0 || n.outageStart().IsZero() {
		return nil
	}
	if !n.config.HasDataDir || len(n.spillPrefixes()) == 0 {
		n.log.Warn("dropping retained writes while the database is down; a failover may lose them; to keep them, " + adviseDataDir)
		return nil
	}
	if path, _ := n.writeSpill(); path != "" { // writeSpill logs any error
		n.log.Warn("a failover may lose the last writes; wrote them to a spill file, which the next start will load", "file", path)
	}
	return nil
}

package node

import (
	"errors"
	"os"
	"path/filepath"

	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/sqlite"
)

// retireOldStore marks a SQLite store that is left in the data directory of a node on PostgreSQL, so that cartd backup
// rejects it. It also warns, because erasures no longer reach that store.
func (n *Node) retireOldStore() {
	dir := n.config.DataDir
	if !sqlite.Exists(dir) {
		return
	}
	err := sqlite.Retire(dir)
	if errors.Is(err, sqlite.ErrInUse) { // it belongs to another node
		return
	}
	n.log.Warn("the data directory has a SQLite store that this node does not use, and that keeps carts after their erasure; "+
		"once PostgreSQL has its carts and is backed up, delete the files that docs/backup.md lists under \"Moving to PostgreSQL\"", "dir", dir)
	if err != nil {
		n.log.Warn("cannot mark the unused SQLite store, so cartd backup still copies it; back up PostgreSQL instead", "error", err)
	}
}

// warnOfOldLedger warns if a ledger file is left in the data directory of a node whose ledger is in PostgreSQL.
func (n *Node) warnOfOldLedger() {
	file := filepath.Join(n.config.DataDir, fileledger.FileName)
	if _, err := os.Stat(file); err == nil && n.config.usesDataDir() {
		n.log.Warn("the data directory has a ledger that this node does not use, and that keeps personal data after its erasure; "+
			"once PostgreSQL has its checkouts and is backed up, delete it with its -wal and -shm files", "file", file)
	}
}

package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/exaring/otelpgx"

	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/postgres"
	"cartd/cart/sqlite"
	"cartd/internal/base/fileutil"
	"cartd/internal/base/pg"
	"cartd/internal/base/retry"
)

// These files in the data directory keep the newest timeline that the node has used, if a URL lists several servers.
const (
	databaseTimelineFile = "cartd-database-timeline.json"
	ledgerTimelineFile   = "cartd-ledger-timeline.json"
)

func (n *Node) openStore(ctx context.Context) (err error) {
	c := n.config
	if c.DatabaseURL == "" {
		n.storeLocation = c.DataDir
		// Assign n.store only on success, because a nil pointer would make the interface non-nil.
		s, err := sqlite.Open(ctx, c.DataDir, sqlite.Options{
			Logger:       n.log,
			Replicated:   c.Cluster.Keys != nil,
			JournalBytes: journalBytes(c.Memory),
		})
		if err == nil {
			n.store, n.localStore = s, s
		}
		return err
	}
	n.storeLocation, err = pg.Address(c.DatabaseURL)
	if err != nil {
		return err
	}
	// A clustered node connects lazily, because it can accept writes even if the database is down when it starts.
	o := postgres.Options{Logger: n.log, Lazy: c.Cluster.Keys != nil, FsyncElsewhere: c.FsyncElsewhere, URLFile: c.DatabaseURLFile}
	o.Replicated, o.Landmarks = c.Cluster.Keys != nil, n.savedDatabaseFingerprint()
	o.ReadsPromptly = true
	if c.HasDataDir {
		o.TimelineFile = filepath.Join(c.DataDir, databaseTimelineFile)
	}
	if c.Cluster.Keys != nil { // a standalone node could not make the next write durable anyway
		o.StandbyLag = c.DatabaseLag
	}
	if n.tracer != nil {
		o.Tracer = otelpgx.NewTracer(otelpgx.WithTracerProvider(n.tracer), otelpgx.WithSpanNameCtxFunc(statementSpanName))
	}
	s, err := postgres.Open(ctx, c.DatabaseURL, o)
	if err == nil {
		n.store, n.database = s, s
		n.retireOldStore()
	}
	return err
}

// statementSpanName names a span after the statement's operation. A commit is an INSERT, even if a WITH clause wraps it.
func statementSpanName(ctx context.Context, statement string) string {
	return otelpgx.SQLOperationName(ctx, strings.TrimPrefix(statement, "WITH written AS ("))
}

// journalBytes returns the journal size at which SQLite writes snapshots. Until then, the journal's changes are also kept
// in memory, outside the budget for carts and at about four times their size. So a small budget gets a small journal.
func journalBytes(memory int64) int64 { return min(max(memory/64, 1<<20), 16<<20) }

// databaseErr returns an error if PostgreSQL is currently unreachable. It returns nil on SQLite.
func (n *Node) databaseErr() error {
	if n.database == nil {
		return nil
	}
	return n.database.Reachable()
}

// firstLoginErr returns an error if the database or the ledger has rejected every login since the node started. Such a
// node is not ready, so that a rollout with wrong settings stops at its first node.
func (n *Node) firstLoginErr() error {
	if err := n.databaseErr(); errors.Is(err, pg.ErrFirstLogin) {
		return err
	}
	if n.sales.ledger != nil {
		if _, err := n.sales.ledger.ID(n.running); errors.Is(err, pg.ErrFirstLogin) { // needs no round trip
			return err
		}
	}
	return nil
}

func storeFailed(err error) error {
	if errors.Is(err, fileutil.ErrDeleted) { // it has advice of its own
		return err
	}
	return fmt.Errorf("the store failed, so the node no longer acknowledges writes and those in progress may be lost; "+
		"check the disk or the database, and restart the node: %w", err)
}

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

const dropLogRetryDelay = 10 * time.Second

// dropChangeLog deletes the change log in the database of a standalone node with --full-index, and retries until that
// succeeds. This node logs nothing, so a region must not continue from a position in that log.
func (n *Node) dropChangeLog(ctx context.Context) {
	if n.database == nil {
		return
	}
	for first := true; ; first = false {
		err := n.database.DropLog(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if first {
			n.log.Warn("cannot check for or delete the change log; retrying", "error", err)
		}
		if !retry.Sleep(ctx, dropLogRetryDelay) {
			return
		}
	}
}

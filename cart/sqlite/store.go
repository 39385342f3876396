package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart"
	"cartd/cart/internal/stored"
	"cartd/crdt"
)

// Options tune a Store. The zero Options are the defaults.
type Options struct {
	// Logger gets what no caller is told: failures behind the commits, damaged carts. Default: none.
	Logger *slog.Logger
	// SnapshotEvery is the time between two rounds of snapshots. Default: 10 s.
	SnapshotEvery time.Duration
	// JournalBytes begins a round of snapshots at once when the batches in the journal pass it; it
	// bounds how long Open takes. Default: 16 MiB.
	JournalBytes int64
	// LogBytes begins a checkpoint when so much of the write-ahead log waits for one. Default: 64 MiB.
	LogBytes int64
	// Readers is the number of connections that Load may use at once. Default: 4.
	Readers int
	// Replicated says that other nodes may have the beginning of a cart of which this store has later changes alone: it is
	// not logged or counted as damaged then. Load returns cart.ErrIncomplete for it either way.
	Replicated bool
}

func (o Options) withDefaults() Options {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.SnapshotEvery = cmp.Or(o.SnapshotEvery, 10*time.Second)
	o.JournalBytes = cmp.Or(o.JournalBytes, 16<<20)
	o.LogBytes = cmp.Or(o.LogBytes, 64<<20)
	o.Readers = cmp.Or(o.Readers, 4)
	return o
}

// maxKeptBatch bounds the buffer that stays allocated between commits, in bytes.
const maxKeptBatch = 1 << 20

// Store is a cart.Store in a SQLite file. Its methods may be called from any goroutine.
type Store struct {
	opts    Options
	log     *slog.Logger
	lock    *os.File
	scratch string // a directory that goes when the store is closed, or ""

	commitMu sync.Mutex // held around each commit; guards the next three
	journal  *journal
	frame    []byte // used again by each commit
	closed   bool

	roundMu       sync.Mutex            // held around each round of snapshots, checkpoint and purge, before commitMu
	writer        *writer               // the connection that they write on
	unfinished    []cart.ID             // carts of which the last round could not write all
	covered       int64                 // the last batch that it covered, or -1 where there was none
	previousRound map[cart.ID]cachedRow // rows that the last round wrote
	currentRound  map[cart.ID]cachedRow // rows that this round has written
	states        []byte                // used again for each transaction's snapshots

	readers *sql.DB
	load    *sql.Stmt // on readers

	newer stored.NewerCarts

	labeled  chan struct{}         // closed when all rows are
	labelErr atomic.Pointer[error] // what kept them from it last

	mu         sync.Mutex // guards the rest; held for no I/O, the last to be locked
	pending    map[cart.ID]entry
	unsaved    journalSize // batches that snapshots do not cover
	stats      Stats
	damaged    map[cart.ID]bool // damaged carts that were logged
	incomplete map[cart.ID]bool // carts that were logged because changes of them were left out
	failure    error
	failed     chan struct{}

	wake chan struct{} // tells the background that the journal passed its bound
	stop chan struct{}
	done chan struct{}
}

var _ cart.Store = (*Store)(nil)

// Open opens the store in dir, which it creates where it does not exist, with permissions for its
// owner alone; what root creates goes to the owner of the directory that it is in.
// Errors wrap ErrInUse where another process, or another Store, has it open,
// ErrNewerSchema, cart.ErrNoRoom where the disk takes no writes, or cart.ErrDamaged or cart.ErrNewer where the journal is so.
//
// The caller closes the store. What Open costs depends on the journal, not on the number of carts.
func Open(ctx context.Context, dir string, opts Options) (*Store, error) {
	s := newStore(opts.withDefaults())
	if err := s.open(ctx, dir); err != nil {
		if full := asUnavailable(err); full != nil {
			err = full
		}
		return nil, fmt.Errorf("sqlite: open %s: %w", dir, errors.Join(wrapDiskError(err), s.release()))
	}
	go s.background()
	return s, nil
}

func newStore(opts Options) *Store {
	return &Store{
		opts:       opts,
		covered:    -1,
		log:        opts.Logger,
		pending:    make(map[cart.ID]entry),
		damaged:    make(map[cart.ID]bool),
		incomplete: make(map[cart.ID]bool),
		labeled:    make(chan struct{}),
		failed:     make(chan struct{}),
		wake:       make(chan struct{}, 1),
		stop:       make(chan struct{}),
		done:       make(chan struct{}),
	}
}

func (s *Store) open(ctx context.Context, dir string) (err error) {
	if err := createDirectory(dir); err != nil {
		return err
	}
	if s.lock, err = lockFile(filepath.Join(dir, lockName)); err != nil {
		return err
	}
	if s.writer, err = openWriter(ctx, dir); err != nil {
		return err
	}
	if s.readers, err = connect(dir, true, s.opts.Readers); err != nil {
		return err
	}
	if s.load, err = s.readers.PrepareContext(ctx, selectRow); err != nil {
		return err
	}
	return s.replay(ctx, dir)
}

// replay opens the journal, and has pending what is in it.
func (s *Store) replay(ctx context.Context, dir string) error {
	found := make(folds)
	covered, size, err := found.readTable(ctx, s.readers)
	if err != nil {
		return err
	}
	contents, err := readJournal(dir)
	if err != nil {
		return err
	}
	batches, err := uncovered(contents, covered)
	if err != nil {
		return err
	}
	for _, f := range batches {
		if err := found.add(f.batch); err != nil {
			return newerJournalError(fmt.Sprintf("batch %d of the journal", f.number), err)
		}
		size.add(f.batch)
	}
	s.pending, s.unsaved = found.pending(), size
	s.journal, err = openJournal(dir, contents, covered)
	return err
}

// Close writes the snapshots of what is pending, checkpoints the log and releases the directory.
// An error does not mean that anything committed was lost: the journal has it.
func (s *Store) Close() error {
	s.commitMu.Lock()
	closed := s.closed
	s.closed = true
	s.commitMu.Unlock()
	if closed {
		return nil
	}
	close(s.stop)
	<-s.done
	err := s.Err()
	if err == nil {
		err = s.round()
	}
	if err == nil {
		err = errors.Join(s.emptyLog(), s.journal.remove())
	}
	return errors.Join(err, s.release())
}

// release closes what was opened, in an order that keeps SQLite from checkpointing the log of a
// store that failed: the last connection to be closed would do so, unless it is a read-only one,
// and it would read frames back that may never have reached the disk.
func (s *Store) release() error {
	var errs []error
	closeReaders := func() {
		if s.load != nil {
			errs = append(errs, s.load.Close())
		}
		if s.readers != nil {
			errs = append(errs, s.readers.Close())
		}
	}
	failed := s.Err() != nil
	if !failed {
		closeReaders()
	}
	if s.writer != nil {
		errs = append(errs, s.writer.close())
	}
	if failed {
		closeReaders()
	}
	if s.journal != nil {
		errs = append(errs, s.journal.close())
	}
	if s.lock != nil {
		errs = append(errs, s.lock.Close())
	}
	if s.scratch != "" {
		errs = append(errs, os.RemoveAll(s.scratch))
	}
	return errors.Join(errs...)
}

// Commit appends the deltas of all changes to the journal, as one batch, and whole states where there
// is no delta. A state is nil where its author does not hold the whole cart; a delta needs what was
// committed before it, or earlier in the same call, and nothing else.
//
// A context that is done before the commit begins is the only other error, besides those that wrap
// cart.ErrNoRoom, after which nothing was written and the store goes on; once begun, a commit is
// not interrupted.
func (s *Store) Commit(ctx context.Context, changes []cart.Change) error {
	if err := ctx.Err(); err != nil || len(changes) == 0 {
		return err
	}
	s.commitMu.Lock()
	defer s.commitMu.Unlock()
	if err := s.Err(); err != nil {
		return err
	}
	if s.closed {
		return ErrClosed
	}
	begin := time.Now()
	b := appendBatch(append(s.frame[:0], make([]byte, frameOverhead)...), len(changes))
	for i := range changes {
		d := changes[i].Delta
		if d == nil {
			d = &crdt.Delta{State: *changes[i].State}
		}
		b = appendChange(b, changes[i].ID, d)
	}
	if s.frame = b; cap(b) > maxKeptBatch {
		s.frame = nil
	}
	switch err := s.journal.append(b); {
	case errors.Is(err, cart.ErrNoRoom):
		return fmt.Errorf("sqlite: commit: %w", err)
	case err != nil:
		return s.fail("a commit", err)
	}
	s.committed(b[frameOverhead:], changes, time.Since(begin))
	return nil
}

func (s *Store) committed(batch []byte, changes []cart.Change, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsaved.add(batch)
	for i := range changes {
		id := changes[i].ID
		s.pending[id] = s.pending[id].with(changes[i])
	}
	s.stats.Commits++
	s.stats.Changes += int64(len(changes))
	s.stats.LastBatch, s.stats.LastCommit = len(changes), took
	if s.unsaved.bytes >= s.opts.JournalBytes {
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
}

// Load returns the join of what was committed of a cart, but for changes that need what was not. A
// context that is done ends it.
func (s *Store) Load(ctx context.Context, id cart.ID) (*crdt.State, error) {
	s.mu.Lock()
	e, isPending := s.pending[id] // before the row: a snapshot may move from here to there
	s.mu.Unlock()
	r, err := readRow(ctx, s.load, id)
	switch {
	case errors.Is(err, cart.ErrDamaged) && e.state != nil: // which will replace the row
		err = nil
	case isUnreadable(err):
		s.reportUnreadable(id, err)
	}
	if err != nil {
		return nil, fmt.Errorf("sqlite: load: %w", err)
	}
	if !isPending {
		if r.state == nil {
			return nil, cart.ErrNotFound
		}
		return r.state, nil
	}
	state, left := e.applyTo(r.state)
	switch {
	case state == nil && !s.isPending(id): // any more: it was purged, or what was missing came
		return s.Load(ctx, id)
	case state == nil:
		err = incompleteError(id, left)
		s.reportUnreadable(id, err)
		return nil, fmt.Errorf("sqlite: load: %w", err)
	case len(left) > 0: // what they build on may come, or may have died unacknowledged with its author
		s.logGaps(id, left)
	}
	return state, nil
}

// Newer reports whether the snapshot of a cart was found to be newer than this program.
func (s *Store) Newer(id cart.ID) bool { return s.newer.Has(id) }

// report logs a damaged or newer cart, once.
func (s *Store) reportUnreadable(id cart.ID, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case errors.Is(err, cart.ErrNewer):
		s.newer.Add(s.log, id, err)
	case s.opts.Replicated && errors.Is(err, cart.ErrIncomplete):
		if !s.incomplete[id] {
			s.incomplete[id] = true
			s.log.Warn("a stored cart is missing its first changes; other nodes may have them", "cart", id.String())
		}
	case !s.damaged[id]:
		s.damaged[id] = true
		s.log.Error("a stored cart is damaged", "cart", id.String(), "error", err)
	}
}

// reportLeft logs that changes of a cart are left out, once for as long as they are.
func (s *Store) logGaps(id cart.ID, left []*crdt.Delta) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.incomplete[id] {
		s.incomplete[id] = true
		s.log.Warn("ignoring stored changes of a cart until the changes that they depend on arrive", "cart", id.String(), "left_out", len(left))
	}
}

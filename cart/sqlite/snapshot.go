package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

const (
	rowsPerTransaction  = 32 // kept small, because commits compete with each transaction's sync for the disk
	attemptsPerSnapshot = 3  // bounds the retries after concurrent updates of a row
	pauseFactor         = 3  // a round pauses this many times as long as it has worked
)

const (
	insertBatch    = "INSERT INTO journal (seq, batch, checksum) VALUES (?, ?, ?)"
	updateSnapshot = `UPDATE carts SET revision = revision + 1, state = ?1, checksum = ?2, labelled = ?2, version = ?3,
		expires_at = ?4, kind = ?5, updated_at = ?6, email_checksum = ?2`
)

// writer is the SQLite connection for all background writes, with its prepared statements. Commits do not use it.
type writer struct {
	db                      *sql.DB
	conn                    *sql.Conn
	begin, commit, rollback *sql.Stmt
	read                    *sql.Stmt
	insert, update          *sql.Stmt // write snapshots
	move                    *sql.Stmt // like update, but also changes the indexed expires_hour and email_hash
	carry, truncate         *sql.Stmt // insert into and empty the journal table
	purge, label            *sql.Stmt
	enqueue, dequeue        *sql.Stmt
	statements              []*sql.Stmt // all of the above
}

// openWriter connects to the database in dir and brings its schema up to date.
func openWriter(ctx context.Context, dir string) (*writer, error) {
	db, err := connect(dir, readWrite, 1)
	if err != nil {
		return nil, err
	}
	b := &writer{db: db}
	if err := b.open(ctx); err != nil {
		return nil, errors.Join(err, b.close())
	}
	return b, nil
}

func (b *writer) open(ctx context.Context) (err error) {
	if err := migrate(ctx, b.db); err != nil {
		return err
	}
	for _, part := range []labelPart{listLabel, emailLabel} {
		if err := b.addLabels(ctx, part); err != nil {
			return err
		}
	}
	if _, err := b.db.ExecContext(ctx, createReviews); err != nil {
		return err
	}
	b.conn, err = b.db.Conn(ctx)
	if err != nil {
		return err
	}
	for stmt, text := range map[**sql.Stmt]string{
		&b.begin:    "BEGIN IMMEDIATE",
		&b.commit:   "COMMIT",
		&b.rollback: "ROLLBACK",
		&b.read:     selectRow,
		&b.insert: `INSERT INTO carts (revision, state, checksum, labelled, version, expires_at, kind, updated_at, expires_hour, id,
				email_hash, email_checksum)
			VALUES (1, ?1, ?2, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?2) ON CONFLICT (id) DO NOTHING`,
		&b.update:   updateSnapshot + " WHERE id = ?7 AND revision = ?8",
		&b.move:     updateSnapshot + ", expires_hour = ?7, email_hash = ?8 WHERE id = ?9 AND revision = ?10",
		&b.label:    updateLabel,
		&b.enqueue:  insertReview,
		&b.dequeue:  deleteReview,
		&b.carry:    insertBatch,
		&b.truncate: "DELETE FROM journal",
		&b.purge:    "DELETE FROM carts WHERE id = ? AND expires_at < ?",
	} {
		*stmt, err = b.conn.PrepareContext(ctx, text) //nolint:sqlclosecheck // closed by writer.close
		if err != nil {
			return fmt.Errorf("prepare %q: %w", text, err)
		}
		b.statements = append(b.statements, *stmt)
	}
	return nil
}

// close closes the statements and the connection. An open statement would keep the connection open.
func (b *writer) close() error {
	var errs []error
	for _, stmt := range b.statements {
		errs = append(errs, stmt.Close())
	}
	if b.conn != nil {
		errs = append(errs, b.conn.Close())
	}
	return errors.Join(append(errs, b.db.Close())...)
}

// transactLocked calls f in a transaction. After a successful commit, it calls done with s.mu held. On an error it
// rolls back, and every error except store.ErrUnavailable is fatal to the store. doing describes the operation for error
// messages. The caller must hold s.roundMu.
func (s *Store) transactLocked(doing string, f func() error, done func()) error {
	if err := s.Err(); err != nil {
		return err
	}
	_, err := s.writer.begin.Exec()
	if err == nil {
		if err = f(); err == nil {
			_, err = s.writer.commit.Exec()
		}
		if err != nil {
			_, _ = s.writer.rollback.Exec() // fails if SQLite has already rolled back
		}
	}
	if err != nil {
		return s.backgroundError(doing, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	done()
	return nil
}

// backgroundError classifies an error of a background operation. It wraps a retryable error in store.ErrUnavailable, and
// fails the store for any other.
func (s *Store) backgroundError(doing string, err error) error {
	if err == nil {
		return nil
	}
	if unavailable := asUnavailable(err); unavailable != nil {
		return fmt.Errorf("sqlite: %s: %w", doing, unavailable)
	}
	return s.fail(doing, err)
}

// round runs a snapshot round: it writes the snapshots of all pending carts, so that the batches committed so far are
// no longer needed.
func (s *Store) round() error { return s.betweenRounds(s.roundLocked) }

func (s *Store) roundLocked() error {
	begin := time.Now()
	end, size, err := s.rotateJournal()
	if err != nil || end == s.covered || size.batches == 0 {
		return err
	}
	s.mu.Lock()
	ids := slices.Collect(maps.Keys(s.pending))
	s.mu.Unlock()
	slices.SortFunc(ids, compareIDs) // carts that are created in the same round get adjacent rows
	s.previousRound, s.currentRound = s.currentRound, make(map[rules.ID]cachedRow)

	var left []rules.ID
	for chunk := range slices.Chunk(ids, rowsPerTransaction) {
		worked := time.Now()
		some, err := s.snapshotLocked(chunk)
		if err != nil {
			return err
		}
		left = append(left, some...)
		s.pause(pauseFactor * time.Since(worked))
	}
	s.mu.Lock()
	s.unfinished = left
	s.mu.Unlock()
	if err := s.coverLocked(end, size, left); err != nil {
		return err
	}
	s.mu.Lock()
	s.stats.LastRound = time.Since(begin)
	s.mu.Unlock()
	return nil
}

// pause sleeps for d, to leave the CPU and the disk to other work. It returns early if the journal is over its limit, the
// store is closing, or a call that cannot wait needs the round to end.
func (s *Store) pause(d time.Duration) {
	s.mu.Lock()
	full := s.unsaved.bytes >= s.opts.JournalBytes
	s.mu.Unlock()
	if full || s.hurried.Load() > 0 {
		return
	}
	select {
	case <-s.stop:
	case <-time.After(d):
	}
}

// hurryWhenDone ends all pauses from when ctx is done until release is called. A round cannot be abandoned, and its pauses
// would otherwise delay the shutdown of a caller that runs it or waits for it.
func (s *Store) hurryWhenDone(ctx context.Context) (release func()) {
	stop := context.AfterFunc(ctx, func() { s.hurried.Add(1) })
	return func() {
		if !stop() {
			s.hurried.Add(-1)
		}
	}
}

// rotateJournal switches commits to the other journal file if there are batches that snapshots do not cover. It returns
// the number of the last batch, and the size of the uncovered batches.
func (s *Store) rotateJournal() (end int64, size journalSize, err error) {
	s.commitMu.Lock()
	defer s.commitMu.Unlock()

	// A failed commit may have left a complete frame. The next process would reuse its number in the new file, and a replay
	// would then skip that acknowledged batch.
	if err := s.Err(); err != nil {
		return 0, size, err
	}

	s.mu.Lock()
	size = s.unsaved
	s.mu.Unlock()
	end = s.journal.last
	if end != s.covered {
		err = s.journal.rotate()
	}
	if err != nil {
		err = s.fail("writing the journal", err)
	}
	return end, size, err
}

// snapshotLocked writes the snapshots of the given carts. It returns the carts with changes that must stay in the
// journal. The caller must hold s.roundMu.
func (s *Store) snapshotLocked(ids []rules.ID) (left []rules.ID, err error) {
	writes := make([]write, 0, len(ids))
	for range attemptsPerSnapshot {
		writes = writes[:0]
		for _, id := range ids {
			s.mu.Lock()
			e, ok := s.pending[id]
			s.mu.Unlock()
			if !ok {
				continue
			}
			w, err := s.prepareLocked(id, e)
			waits := isUnreadable(err)
			if err != nil && !waits {
				return nil, s.backgroundError("reading a snapshot", err)
			}
			if waits {
				s.reportUnreadable(id, err)
			} else if len(w.gaps) > 0 {
				s.logGaps(id, w.gaps)
			}
			staysInJournal := waits || len(w.gaps) > 0
			if staysInJournal && !slices.Contains(left, id) { // an earlier attempt may have added it
				left = append(left, id)
			}
			if !w.written.empty() {
				writes = append(writes, w)
			}
		}
		ids, err = s.writeLocked(writes)
		if err != nil || len(ids) == 0 {
			return left, err
		}
	}
	return nil, fmt.Errorf("sqlite: concurrent writers keep changing the snapshots of %d carts", len(ids))
}

// write is a snapshot that a round is about to write.
type write struct {
	id       rules.ID
	before   row
	state    *crdt.State
	written  entry          // the part of the pending entry that state includes
	gaps     []*crdt.Delta  // the remaining deltas, whose base is missing
	replaces bool           // the write replaces a damaged row
	reviews  []store.Review // what to enqueue if the write changes the row

	start, end int           // range of the encoded state in Store.states
	revision   int64         // the row's revision after the write
	email      sql.NullInt64 // its email_hash after the write
}

// cachedRow describes a row that a round wrote. The next round uses it to verify that a busy cart's state descends from
// the row, without reading the row again.
type cachedRow struct {
	revision int64
	hour     int64 // expiry hour, as in row
	email    sql.NullInt64
	vv       crdt.VV
	kind     rules.Kind
}

// prepareLocked joins the applicable changes of e with the cart's snapshot, and returns the resulting write. A full
// state replaces a damaged row. Without one, the error wraps store.ErrDamaged and the deltas stay pending. If the row is
// newer, all changes stay pending. The caller must hold s.roundMu.
func (s *Store) prepareLocked(id rules.ID, e entry) (write, error) {
	// The reviews of a tombstone, or of a cart that changes its kind, depend on the state that it replaces.
	k, ok := s.previousRound[id]
	wholeAndKnown := ok && len(e.deltas) == 0 && !e.state.Erased
	if wholeAndKnown && e.state.VV.Descends(k.vv) && rules.KindOf(e.state) == k.kind {
		return write{
			id:      id,
			before:  row{revision: k.revision, hour: k.hour, email: k.email},
			state:   e.state,
			written: e,
			reviews: store.Reviews(id, e.state, e.state),
		}, nil
	}
	before, err := readRow(context.Background(), s.writer.read, id)
	replaces := errors.Is(err, store.ErrDamaged) && e.state != nil && before.revision != 0
	if err != nil && !replaces {
		return write{}, err
	}
	state, left := e.applyTo(before.state)
	if state == nil {
		return write{}, incompleteError(id, left)
	}
	e.deltas = without(e.deltas, left)
	return write{
		id:       id,
		before:   before,
		state:    state,
		written:  e,
		gaps:     left,
		replaces: replaces,
		reviews:  store.Reviews(id, before.state, state),
	}, nil
}

// writeLocked writes snapshots in one transaction. It returns the carts whose rows have changed since they were read.
// The caller must hold s.roundMu.
func (s *Store) writeLocked(writes []write) (changed []rules.ID, err error) {
	if len(writes) == 0 {
		return nil, nil
	}
	s.states = s.states[:0]
	for i := range writes {
		w := &writes[i]
		w.start = len(s.states)
		s.states = crdt.AppendState(s.states, w.state)
		w.end = len(s.states)
	}
	err = s.transactLocked("writing snapshots", func() error {
		for i := range writes {
			w := &writes[i]
			written, err := s.writer.put(w, s.states[w.start:w.end])
			if err != nil {
				return err
			}
			if !written {
				changed = append(changed, w.id)
			}
		}
		return nil
	}, func() {
		for i := range writes {
			if w := &writes[i]; slices.Contains(changed, w.id) {
				delete(s.previousRound, w.id)
			} else {
				s.recordWrittenLocked(w)
			}
		}
	})
	if cap(s.states) > maxKeptBatch {
		s.states = nil
	}
	return changed, err
}

// recordWrittenLocked updates the pending changes, the statistics and the row cache after a snapshot was committed. The
// caller must hold s.roundMu and s.mu.
func (s *Store) recordWrittenLocked(w *write) {
	s.settleLocked(w.id, w.written)
	s.stats.Snapshots++
	s.enqueued.Count(w.reviews)
	if len(w.gaps) == 0 {
		delete(s.incomplete, w.id)
	}
	if s.damaged[w.id] {
		delete(s.damaged, w.id)
		s.log.Warn("a damaged cart can be loaded again because a new snapshot replaced its stored data; check the disk of --data-dir",
			"cart", w.id.String())
	}
	if !w.state.Erased {
		_, hour := expiry(w.state)
		s.currentRound[w.id] = cachedRow{w.revision, hour.Int64, w.email, w.state.VV, rules.KindOf(w.state)}
	}
}

// put writes one snapshot with compare-and-set, together with its queue entries. It reports whether the row had the
// expected revision.
func (b *writer) put(w *write, encoded []byte) (bool, error) {
	if w.before.state != nil && stored.Descends(w.before.state, w.state) {
		w.revision, w.reviews = w.before.revision, nil
		w.email = w.before.email
		return true, nil
	}
	w.revision = w.before.revision + 1
	checksum, version := int64(stored.Checksum(w.id, encoded)), int64(store.VersionHash(w.id, w.state))
	at, hour := expiry(w.state)
	label := stored.LabelOf(w.state)
	w.email = label.Email
	var result sql.Result
	var err error
	switch {
	case w.before.revision == 0:
		result, err = b.insert.Exec(encoded, checksum, version, at, label.Kind, label.Updated, hour, w.id[:], label.Email)
	case hour.Int64 == w.before.hour && label.Email == w.before.email && !w.replaces:
		result, err = b.update.Exec(encoded, checksum, version, at, label.Kind, label.Updated, w.id[:], w.before.revision)
	default:
		result, err = b.move.Exec(encoded, checksum, version, at, label.Kind, label.Updated, hour, label.Email, w.id[:], w.before.revision)
	}
	if err != nil {
		return false, err
	}
	if n, err := result.RowsAffected(); n != 1 || err != nil {
		return false, err
	}
	return true, b.enqueueAll(w.reviews)
}

// coverLocked records that snapshots cover all batches up to end, except for the pending changes of the carts in left.
// It replaces the contents of the journal table with one row that holds end and these changes, and releases the
// inactive journal file. The caller must hold s.roundMu.
func (s *Store) coverLocked(end int64, size journalSize, left []rules.ID) error {
	batch := s.batchOf(left)
	err := s.transactLocked("truncating the journal", func() error {
		if _, err := s.writer.truncate.Exec(); err != nil {
			return err
		}
		_, err := s.writer.carry.Exec(end, batch, int64(xxhash.Sum64(batch)))
		return err
	}, func() {
		s.unsaved.batches -= size.batches
		s.unsaved.bytes -= size.bytes

		committedSince := s.unsaved.bytes
		s.unsaved.add(batch)
		s.carried = s.unsaved.bytes - committedSince
	})
	if err != nil {
		return err
	}
	s.covered = end
	if err := s.journal.release(2 * s.opts.JournalBytes); err != nil {
		return s.fail("writing the journal", err)
	}
	return nil
}

// batchOf encodes the pending changes of the given carts as a batch.
func (s *Store) batchOf(ids []rules.ID) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	var changes []change
	for _, id := range ids {
		e := s.pending[id]
		if e.state != nil {
			changes = append(changes, change{id, &crdt.Delta{State: *e.state}})
		}
		for _, d := range e.deltas {
			changes = append(changes, change{id, d})
		}
	}
	b := appendBatch(nil, len(changes))
	for _, c := range changes {
		b = appendChange(b, c.id, c.delta)
	}
	return b
}

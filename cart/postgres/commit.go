package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/pg"
)

const (
	// upsert inserts snapshots, or updates them by compare-and-set. The revision argument carries the expected tag of
	// the row (see tagOf). A revision alone is not enough, because a database that is rolled back reuses revisions for
	// different events. If the caller expects no row, because the cart is new or was purged, it passes a random first
	// revision, which matches no existing row's tag.
	upsert = `INSERT INTO carts (id, revision, state, checksum, version, expires_at, expires_hour)
		SELECT id, revision, state, checksum, version, expires_at, coalesce(expires_hour, ` + lastHour + `)
		FROM unnest($1::BYTEA[], $2::BIGINT[], $3::BYTEA[], $4::BIGINT[], $5::BIGINT[], $6::BIGINT[], $7::BIGINT[])
			AS w (id, revision, state, checksum, version, expires_at, expires_hour)
		` + setSnapshot + ifUnchanged

	// upsertLabeled is upsert for a table that has the label columns. See isUnlabeled for why it subtracts an hour.
	upsertLabeled = `INSERT INTO carts (id, revision, state, checksum, version, expires_at, expires_hour,
			labelled_hour, kind, updated_at, hourly, filed_at)
		SELECT id, revision, state, checksum, version, expires_at, expires_hour - 1,
			coalesce(expires_hour - 1, 0), kind, updated_at, filed_at <> updated_at, filed_at
		FROM unnest($1::BYTEA[], $2::BIGINT[], $3::BYTEA[], $4::BIGINT[], $5::BIGINT[], $6::BIGINT[], $7::BIGINT[],
				$8::BIGINT[], $9::BIGINT[], $10::BIGINT[])
			AS w (id, revision, state, checksum, version, expires_at, expires_hour, kind, updated_at, filed_at)
		` + setSnapshot + setLabel + ifUnchanged

	setLabel = `, labelled_hour = excluded.labelled_hour, kind = excluded.kind, updated_at = excluded.updated_at,
		hourly = excluded.hourly, filed_at = excluded.filed_at`
	setSnapshot = `ON CONFLICT (id) DO UPDATE SET revision = carts.revision + 1, state = excluded.state,
		checksum = excluded.checksum, version = excluded.version, expires_at = excluded.expires_at, expires_hour = excluded.expires_hour`

	// ifUnchanged also makes the commit durable, so that the most frequent write needs no second statement.
	ifUnchanged = " WHERE carts.revision # carts.checksum = excluded.revision RETURNING id, revision, " +
		"(" + pg.SelectDurableCommit + ") IS NOT NULL AND " + pg.IsSynchronous + " AS synchronous"

	// insertFragments inserts fragments. A damaged fragment with the same key is overwritten with the intact one.
	insertFragments = `INSERT INTO fragments (id, checksum, delta, expires_at)
		SELECT id, checksum, delta, expires_at
		FROM unnest($1::BYTEA[], $2::BIGINT[], $3::BYTEA[], $4::BIGINT[]) AS w (id, checksum, delta, expires_at)
		ON CONFLICT (id, checksum) DO UPDATE SET delta = excluded.delta`

	deleteFragments = `DELETE FROM fragments WHERE (id, checksum) IN
		(SELECT id, checksum FROM unnest($1::BYTEA[], $2::BIGINT[]) AS w (id, checksum))`
)

// lockRows locks rows after a compare-and-set on them has failed. Without the lock, a writer that must read the row
// first could lose forever against a writer that has the row cached.
const lockRows = "SELECT id FROM carts WHERE id = ANY($1) ORDER BY id FOR UPDATE"

const (
	attemptsPerCommit = 16      // bounds the retries after concurrent updates
	maxBufferBytes    = 1 << 20 // largest encoding buffer that is kept between commits
)

// cartChanges holds all changes of one cart in a batch.
type cartChanges struct {
	id       rules.ID
	state    *crdt.State   // join of the changes' full states; nil if no change had one
	deltas   []*crdt.Delta // changes that came without a full state
	absent   bool          // every change was marked as new, so no row is expected
	mustRead bool          // another writer changed the row, so the cached entry is stale
}

// groupByCart groups changes by cart and sorts them by id. Writing rows in a consistent order prevents deadlocks
// between concurrent writers.
func groupByCart(changes []store.Change) []*cartChanges {
	byID := make(map[rules.ID]*cartChanges, len(changes))
	all := make([]*cartChanges, 0, len(changes))
	for _, c := range changes {
		p := byID[c.ID]
		if p == nil {
			p = &cartChanges{id: c.ID, absent: true}
			byID[c.ID] = p
			all = append(all, p)
		}
		p.absent = p.absent && c.New
		switch {
		case c.State == nil:
			p.deltas = append(p.deltas, c.Delta)
		case p.state == nil || stored.Descends(c.State, p.state):
			p.state = c.State
		default:
			p.state = crdt.Join(p.state, c.State)
		}
	}
	slices.SortFunc(all, func(a, b *cartChanges) int { return bytes.Compare(a.id[:], b.id[:]) })
	return all
}

// Commit joins the changes into the snapshots of their carts.
//
// If the error wraps [store.ErrUnavailable], the caller may retry the same changes. Unlike in a local store, some of them may
// already have been written, which is harmless. A commit that is interrupted by ctx also returns such an error. A
// [store.RefusedError] lists the carts that the server rejected individually.
func (s *Store) Commit(ctx context.Context, changes []store.Change) error {
	if err := ctx.Err(); err != nil || len(changes) == 0 {
		return err
	}
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	begin := time.Now()
	rejected := rejections{carts: make(map[rules.ID]error)}
	err := s.withBreaker(ctx, func() error { return s.commitAllLocked(ctx, groupByCart(changes), &rejected) })
	s.recordCommit(err, len(changes), time.Since(begin))
	switch {
	case err != nil:
		return fmt.Errorf("postgres: commit: %w", err)
	case len(rejected.carts) > 0:
		return fmt.Errorf("postgres: commit: %w", store.RefusedError{Carts: rejected.carts})
	}
	return nil
}

// recordCommit updates the statistics after a commit. It also logs when a reachable database starts or stops failing
// writes.
func (s *Store) recordCommit(err error, changes int, took time.Duration) {
	unreachable := s.Reachable() != nil // the breaker logs outages
	s.mu.Lock()
	defer s.mu.Unlock()
	switch noRoom := errors.Is(err, store.ErrUnavailable); {
	case err == nil:
		s.stats.Commits++
		s.stats.Changes += int64(changes)
		s.stats.CommitTime += took
		s.stats.LastBatch, s.stats.LastCommit = changes, took
		if s.writesFailing {
			s.log.Info("the database accepts writes again")
		}
		s.writesFailing = false
	case noRoom:
		s.stats.Refused++
		if !s.writesFailing && !unreachable {
			s.writesFailing = true
			s.log.Warn("the database is reachable, but writes are failing; check its disk space, locks and privileges, and keep the nodes running: they retry by themselves",
				"error", err)
		}
	}
}

// commitAllLocked commits carts in as many statements as needed. The carts of the last statement that timed out go
// first, in ever smaller statements, until the cart that causes the timeout is isolated. Carts that are known to be
// slow go last, one per statement. The caller must hold s.writeMu.
func (s *Store) commitAllLocked(ctx context.Context, all []*cartChanges, rejected *rejections) error {
	var suspects, others, slow []*cartChanges
	for _, p := range all {
		switch {
		case s.slow[p.id]:
			slow = append(slow, p)
		case s.suspects[p.id]:
			suspects = append(suspects, p)
		default:
			others = append(others, p)
		}
	}
	if err := s.commitInChunksLocked(ctx, suspects, rejected, fixedChunks); err != nil {
		return err
	}
	if err := s.commitInChunksLocked(ctx, others, rejected, growingChunks); err != nil { // a stall leaves a large backlog
		return err
	}
	s.suspects = nil
	return s.commitSlowLocked(ctx, slow, rejected)
}

// chunking says how the size of a commit's statements develops.
type chunking uint8

const (
	fixedChunks   chunking = iota
	growingChunks          // the limit doubles after each fast statement
)

// commitInChunksLocked commits carts in statements that respect s.limit. The caller must hold s.writeMu.
func (s *Store) commitInChunksLocked(ctx context.Context, some []*cartChanges, rejected *rejections, chunks chunking) error {
	for len(some) > 0 {
		n := s.limit.fit(some)
		begin := time.Now()
		if err := s.commitOrBisectLocked(ctx, some[:n], rejected); err != nil {
			return err
		}
		s.recordResponse()
		if chunks == growingChunks && time.Since(begin) < s.opts.StatementTimeout/4 {
			s.limit = s.limit.doubled()
		}
		some = some[n:]
	}
	return nil
}

// commitLocked writes carts and retries after conflicts, until every cart is written or found to be up to date. It
// gives up after attemptsPerCommit attempts. The caller must hold s.writeMu.
func (s *Store) commitLocked(ctx context.Context, all []*cartChanges) error {
	var lastErr error
	reconnected, locking := false, false
	for range attemptsPerCommit {
		labels, hashes := s.hasLabelColumns.Load(), s.hasEmailIndex.Load()
		var left []*cartChanges
		err := s.writers.GuardWaits(func() (err error) {
			left, err = s.attemptLocked(ctx, all, locking)
			return err
		})
		disconnected := err != nil && pg.IsBrokenConn(err) && !pg.IsClientTimeout(err)
		switch {
		case hashes && pg.IsMissingColumn(err): // the table was replaced by one with an older schema
			lastErr = err
			s.hasEmailIndex.Store(false)
			continue
		case labels && pg.IsMissingColumn(err): // the table was replaced by one with 0.1.0's schema
			lastErr = err
			s.hasLabelColumns.Store(false)
			continue
		case locking && disconnected:
			// The transaction may have been ended because this node or its link is slow. An attempt without locks may
			// take longer.
			locking, lastErr = false, err
			continue
		case err != nil && !reconnected && pg.IsBrokenConn(err):
			// A server restart breaks all pooled connections, so reconnect once. If the server did execute the
			// statement, the retry sees different revisions and reads the rows again.
			reconnected, lastErr = true, err
			s.writers.Reset()
			continue
		case pg.IsConflict(err):
			lastErr = err
			s.updateStats(func(stats *Stats) { stats.Conflicts++ })
			continue
		case err != nil:
			return err
		case len(left) == 0:
			return nil
		}
		s.updateStats(func(stats *Stats) { stats.Conflicts += int64(len(left)) })
		locking = true
		all, lastErr = left, fmt.Errorf("%w: concurrent writers keep changing the rows of %d carts", store.ErrUnavailable, len(left))
	}
	return lastErr
}

// querier is a pool, a connection or a transaction.
type querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// conn is a pool or a transaction.
type conn interface {
	querier
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

// attemptLocked tries once to write the carts, and returns those whose rows another writer changed concurrently. If
// locking is set, it runs in a transaction that locks the rows first. The caller must hold s.writeMu.
func (s *Store) attemptLocked(ctx context.Context, all []*cartChanges, locking bool) (left []*cartChanges, err error) {
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	if !locking {
		return s.planAndWriteLocked(ctx, s.writers, all, func() error { return nil })
	}
	tx, err := s.writers.Begin(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = tx.Rollback(ctx) }() // no-op after Commit
	ids := make([][]byte, len(all))
	for i, p := range all {
		ids[i] = p.id[:]
	}
	if _, err := tx.Exec(ctx, lockRows, ids); err != nil {
		return nil, err
	}
	return s.planAndWriteLocked(ctx, tx, all, func() error { return tx.Commit(ctx) })
}

// planAndWriteLocked runs the statements of one attempt on c, and calls done to commit them. It returns the carts whose
// rows another writer changed concurrently. The caller must hold s.writeMu.
func (s *Store) planAndWriteLocked(ctx context.Context, c conn, all []*cartChanges, done func() error) (left []*cartChanges, err error) {
	plan, err := s.plan(ctx, c, all)
	if err != nil {
		return nil, err
	}
	if cap(s.buf) > maxBufferBytes {
		s.buf = nil
	}

	// The order keeps the database consistent after every statement. A delta is inserted as a fragment before a
	// snapshot without it is written, and the fragment is deleted only after a snapshot with it is written.
	if err := s.insertFragmentsLocked(ctx, c, plan.fragments); err != nil {
		return nil, err
	}
	written, err := s.writeLocked(ctx, c, plan.writes)
	if err != nil {
		return nil, err
	}

	left, err = confirmRows(ctx, c, plan.unchanged)
	if err != nil {
		return nil, err
	}
	for _, w := range plan.writes {
		if _, ok := written[w.p.id]; !ok {
			left = append(left, w.p)
		}
	}

	// A cart that lost its compare-and-set keeps its fragments, because the winner's snapshot may not include them.
	conflicted := make(map[rules.ID]bool)
	for _, p := range left {
		p.mustRead, conflicted[p.id] = true, true
	}
	obsolete := slices.DeleteFunc(plan.obsolete, func(f fragmentKey) bool { return conflicted[f.id] })
	if err := s.deleteFragments(ctx, c, obsolete); err != nil {
		return nil, err
	}

	if err := done(); err != nil {
		return nil, err
	}
	s.updateStats(func(stats *Stats) {
		stats.Rows += int64(len(written))
		stats.Fragments += int64(len(plan.fragments))
	})
	s.cacheRows(plan.writes, written)
	s.foldSoon(plan.fragments)
	return left, nil
}

func (s *Store) updateStats(f func(*Stats)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.stats)
}

// cacheRows caches the rows that were written. The write must be known to have committed: otherwise another writer
// could use the same revision for different content.
func (s *Store) cacheRows(writes []write, written map[rules.ID]int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range writes {
		w := &writes[i]
		revision, ok := written[w.p.id]
		if ok {
			s.enqueued.Count(w.reviews)
		}
		if w.replaces && ok {
			delete(s.damaged, w.p.id)
			s.log.Warn("replaced the damaged data of a stored cart with this node's copy; changes that only the old data had are lost; check the database's disk",
				"cart", w.p.id.String())
		}
		if ok && !w.state.Erased { // a tombstone's version vector does not describe the states that it absorbs
			s.cache.put(w.p.id, cachedRow{tagOf(revision, w.checksum), w.state.VV, rules.KindOf(w.state)})
		} else {
			s.cache.forget(w.p.id)
		}
	}
}

// writeLocked upserts snapshots. It returns the new revisions of the rows whose compare-and-set succeeded. The caller
// must hold s.writeMu.
func (s *Store) writeLocked(ctx context.Context, c conn, writes []write) (written map[rules.ID]int64, err error) {
	if len(writes) == 0 {
		return nil, nil
	}
	n := len(writes)
	ids, states := make([][]byte, n), make([][]byte, n)
	tags, checksums, versions := make([]int64, n), make([]int64, n), make([]int64, n)
	expiries := make([]struct{ at, hour int64 }, n)
	labels := make([]stored.Label, n)
	filed := make([]int64, n)
	now := time.Now()
	ats, hours := make([]*int64, n), make([]*int64, n)
	s.buf = s.buf[:0]
	for i := range writes {
		w := &writes[i]
		start := len(s.buf)
		s.buf = crdt.AppendState(s.buf, w.state)
		ids[i], states[i] = w.p.id[:], s.buf[start:] // stays valid if buf is reallocated
		tags[i], labels[i] = w.expectedTag, stored.LabelOf(w.state)
		filed[i] = labels[i].Updated.Int64
		if !w.p.absent && s.hourly.tryAdd(w.p.id, now) {
			filed[i] = startOfHour(filed[i])
		}
		w.checksum = int64(stored.Checksum(w.p.id, states[i]))
		checksums[i], versions[i] = w.checksum, int64(store.VersionHash(w.p.id, w.state))
		if at, expires := stored.Expiry(w.state); expires {
			e := &expiries[i]
			e.at, e.hour = at, at/stored.MillisecondsPerHour
			ats[i], hours[i] = &e.at, &e.hour
		}
	}
	kinds, times := columnsOf(labels)
	var statement string
	args := []any{ids, tags, states, checksums, versions, ats}
	switch {
	case !s.hasLabelColumns.Load():
		statement, args = upsert, append(args, hours)
	case !s.hasEmailIndex.Load():
		statement, args = upsertLabeled, append(args, hours, kinds, times, filed)
	default:
		statement, args = upsertHashed, append(args, kinds, times, filed, hashesOf(labels))
	}
	queries, args := s.logQueries(c, writes, args)
	enqueue, args := queueQueries(writes, args)
	rows, err := c.Query(ctx, followedBy(statement, queries+enqueue), args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	written = make(map[rules.ID]int64, n)
	for rows.Next() {
		var b []byte
		var revision int64
		var synchronous bool
		if err := rows.Scan(&b, &revision, &synchronous); err != nil {
			return nil, err
		}
		s.synchronous.Store(synchronous)
		var id rules.ID
		copy(id[:], b)
		written[id] = revision
	}
	return written, rows.Err()
}

// followedBy adds WITH queries, each of which starts with a comma, to an upsert. They find the id and version of the rows
// that it has written in the relation written.
func followedBy(upsert, queries string) string {
	if queries == "" {
		return upsert
	}
	return "WITH written AS (" + upsert + ", version)" + queries + " SELECT id, revision, synchronous FROM written"
}

func (s *Store) insertFragmentsLocked(ctx context.Context, c conn, fragments []newFragment) error {
	if len(fragments) == 0 {
		return nil
	}
	var ids, deltas [][]byte
	var checksums []int64
	var ats []*int64
	seen := make(map[fragmentKey]bool, len(fragments))
	s.buf = s.buf[:0]
	for _, f := range fragments {
		start := len(s.buf)
		s.buf = crdt.AppendDelta(s.buf, f.delta)
		name := fragmentKey{f.id, int64(stored.Checksum(f.id, s.buf[start:]))}
		if seen[name] { // one statement must not upsert the same row twice
			continue
		}
		seen[name] = true
		ids = append(ids, f.id[:])
		deltas = append(deltas, s.buf[start:])
		checksums = append(checksums, name.checksum)
		var at *int64
		if ms, expires := stored.FragmentExpiry(f.delta); expires {
			at = &ms
		}
		ats = append(ats, at)
	}
	_, err := c.Exec(ctx, insertFragments, ids, checksums, deltas, ats)
	return err
}

func (s *Store) deleteFragments(ctx context.Context, c conn, fragments []fragmentKey) error {
	if len(fragments) == 0 {
		return nil
	}
	ids, checksums := make([][]byte, len(fragments)), make([]int64, len(fragments))
	for i := range fragments {
		ids[i], checksums[i] = fragments[i].id[:], fragments[i].checksum
	}
	_, err := c.Exec(ctx, deleteFragments, ids, checksums)
	return err
}

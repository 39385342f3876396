package sqlite

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	checkEvery = time.Second // time between two looks at the size of the log
	pageSize   = 4096        // bytes of a page, SQLite's default
)

// background does what no commit waits for, until stop is closed.
func (s *Store) background() {
	defer close(s.done)
	var labeler sync.WaitGroup
	defer labeler.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	labeler.Go(func() { s.labelLoop(ctx) })
	ticker := time.NewTicker(min(checkEvery, s.opts.SnapshotEvery))
	defer ticker.Stop()
	last, stuck := time.Now(), false
	for {
		due := false
		select {
		case <-s.stop:
			return
		case <-s.wake:
			due = true
		case now := <-ticker.C:
			due = now.Sub(last) >= s.opts.SnapshotEvery
		}
		err := s.boundLog()
		if due {
			if e := s.round(); err == nil {
				err = e
			}
			last = time.Now()
		}
		if s.Err() != nil {
			return // it has been logged
		}
		switch {
		case err != nil && !stuck:
			s.log.Warn("cannot write snapshots or checkpoints; retrying", "error", err)
		case err == nil && stuck && due:
			s.log.Info("snapshots and checkpoints have resumed")
		}
		stuck = err != nil || stuck && !due
	}
}

// progress tells how far the log is checkpointed.
type checkpointProgress struct {
	busy         int // 1 where a lock kept a checkpoint from being complete
	frames       int // in the log, of one page each
	checkpointed int // of them
}

// checkpoint runs a checkpoint of the given mode. roundMu is held.
func (s *Store) checkpointLocked(mode string) (p checkpointProgress, err error) {
	if err := s.Err(); err != nil {
		return p, err
	}
	if mode == "RESTART" || mode == "TRUNCATE" { // which wait for readers
		if err := s.writer.setTimeout(readersTimeout); err != nil {
			return p, s.backgroundError("a checkpoint", err)
		}
		defer func() {
			if e := s.writer.setTimeout(busyTimeout); err == nil && e != nil {
				err = s.backgroundError("a checkpoint", e)
			}
		}()
	}
	err = s.writer.conn.QueryRowContext(context.Background(), "PRAGMA wal_checkpoint("+mode+")").
		Scan(&p.busy, &p.frames, &p.checkpointed)
	return p, s.backgroundError("a checkpoint", err)
}

// setTimeout sets how long the connection waits for locks.
func (b *writer) setTimeout(d time.Duration) error {
	_, err := b.conn.ExecContext(context.Background(), fmt.Sprintf("PRAGMA busy_timeout(%d)", d.Milliseconds()))
	return err
}

// boundLog checkpoints the log when it has grown past its bound. Snapshots wait meanwhile, and the next one begins the
// log anew.
func (s *Store) boundLog() error {
	s.roundMu.Lock()
	defer s.roundMu.Unlock()
	p, err := s.checkpointLocked("NOOP")
	if err != nil || int64(p.frames-p.checkpointed)*pageSize < s.opts.LogBytes {
		return err
	}
	mode := "PASSIVE"
	if int64(p.frames)*pageSize > 4*s.opts.LogBytes {
		mode = "RESTART" // readers have been in the way: wait for them
	}
	_, err = s.checkpointLocked(mode)
	return err
}

// emptyLog checkpoints all of the log and truncates it. While another process reads the log, as a backup does,
// it stays, and the next start goes on with it.
func (s *Store) emptyLog() error {
	s.roundMu.Lock()
	defer s.roundMu.Unlock()
	p, err := s.checkpointLocked("TRUNCATE")
	if err == nil && p.busy != 0 {
		s.log.Info("not truncating the write-ahead log, because another process is reading it", "pages", p.frames)
	}
	return err
}

package sqlite

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	checkEvery = time.Second // interval between checks of the files and of the write-ahead log's size
	pageSize   = 4096        // in bytes; SQLite's default
)

// background writes snapshots, checkpoints the write-ahead log and labels old rows, until s.stop is closed or the store
// fails.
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
		s.checkFiles()
		err := s.boundLog()
		if due {
			if e := s.round(); err == nil {
				err = e
			}
			last = time.Now()
		}
		if s.Err() != nil {
			return // fail has logged the error
		}
		switch {
		case err != nil && !stuck:
			s.log.Warn("cannot write snapshots or checkpoints; retrying; if this persists, check the disk of --data-dir and its free space",
				"error", err)
		case err == nil && stuck && due:
			s.log.Info("snapshots and checkpoints have resumed")
		}
		stuck = err != nil || stuck && !due
	}
}

// checkpointProgress is the result of PRAGMA wal_checkpoint.
type checkpointProgress struct {
	busy         int // 1 if a lock prevented the checkpoint from completing
	frames       int // frames in the log, of one page each
	checkpointed int // frames that have been copied to the database
}

// checkpointLocked checkpoints the write-ahead log in the given mode. The caller must hold s.roundMu.
func (s *Store) checkpointLocked(mode string) (p checkpointProgress, err error) {
	if err := s.Err(); err != nil {
		return p, err
	}
	if mode == "RESTART" || mode == "TRUNCATE" { // these modes wait for readers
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

// boundLog checkpoints the write-ahead log if more than Options.LogBytes of it await a checkpoint. Snapshots wait
// meanwhile, and the next one restarts the log from the beginning.
func (s *Store) boundLog() error {
	s.roundMu.Lock()
	defer s.roundMu.Unlock()
	p, err := s.checkpointLocked("NOOP")
	if err != nil || int64(p.frames-p.checkpointed)*pageSize < s.opts.LogBytes {
		return err
	}
	mode := "PASSIVE"
	if int64(p.frames)*pageSize > 4*s.opts.LogBytes {
		mode = "RESTART" // readers have kept the log from restarting, so wait for them
	}
	_, err = s.checkpointLocked(mode)
	return err
}

// emptyLog checkpoints and truncates the write-ahead log. If another process, such as a backup, is reading the log, it
// stays in place for the next Open.
func (s *Store) emptyLog() error {
	s.roundMu.Lock()
	defer s.roundMu.Unlock()
	p, err := s.checkpointLocked("TRUNCATE")
	if err == nil && p.busy != 0 {
		s.log.Info("not truncating the write-ahead log, because another process is reading it", "pages", p.frames)
	}
	return err
}

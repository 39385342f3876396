package postgres

import "time"

// diskFullFor is how long a write's failure is reported. A later success does not show that there is space again, because
// some writes still fit into existing pages.
const diskFullFor = time.Minute

// diskFailure is the error of a write that found the server's disk full.
type diskFailure struct {
	err error
	at  time.Time
}

// noteFullDisk remembers the error of a write if the disk is full. Health checks cannot find that out, because they only read.
func (w *watched) noteFullDisk(err error) {
	if codeOf(err) == diskFull {
		w.diskFull.Store(&diskFailure{err, time.Now()})
	}
}

// diskErr returns the error that noteFullDisk remembers, or nil if there is no recent one.
func (w *watched) diskErr() error {
	failure := w.diskFull.Load()
	if failure == nil || time.Since(failure.at) >= diskFullFor {
		return nil
	}
	return failure.err
}

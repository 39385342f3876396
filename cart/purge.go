package cart

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartd/crdt"
)

// This file deletes carts for their age. A wrong clock would delete them all, so no clock is trusted by itself.

// An hour's purge deletes what was last written to in one hour of five weeks ago. Where it would be more than one cart of
// usualShare, it waits for patience: then clocks have agreed for so long, and somebody could read of it.
const (
	usualShare = 10
	patience   = 24 * time.Hour
)

// purges is what was found when carts were to be purged last.
type purges struct {
	lead    int64 // that the clock of this node had over the time that passes
	many    int64 // since when too many have expired, in elapsed nanoseconds; 0 while they have not
	overdue int64 // likewise, since when customers' carts are found that should have been emptied long ago
}

// timekeeper is a store with a clock of its own.
type timekeeper interface {
	// Time returns what the clock of the store says.
	Time(ctx context.Context) (time.Time, error)
}

// purge deletes the carts that expired long ago. One call is made at a time.
func (s *Service) purge() {
	ctx, cancel := s.scheduler.WithTimeout(s.running, time.Minute)
	defer cancel()
	now, err := s.agreedTime(ctx)
	if err != nil {
		s.purges.many, s.purges.overdue = 0, 0
		s.log.Warn("no expired carts are purged for now", "error", err)
		return
	}
	before := crdt.TimestampAt(now.Add(-TimeToPurge))
	var expired, all int
	if counter, ok := s.store.(ExpiryCounter); ok {
		expired, all, err = counter.Expired(ctx, before)
	}
	if err == nil && !s.mayPurge(expired, all) {
		return
	}
	n := 0
	if err == nil {
		n, err = s.store.Purge(ctx, before)
	}
	if err != nil {
		s.log.Error("purge of expired carts", "error", err)
	} else if n > 0 {
		s.log.Info("purged expired carts", "carts", n)
	}
	if !s.shared {
		s.purged.Store(true)
		s.gains.tell()
	}
	s.forgetMerged(before)
	if n, err = s.sweep(ctx, now); err != nil {
		s.log.Warn("customers' carts that expired are emptied later", "error", err)
	} else if n > 0 {
		s.log.Info("emptied customers' carts that expired", "carts", n)
	}
}

// mayPurge reports whether so many expired carts may be purged now, of so many that are stored.
func (s *Service) mayPurge(expired, all int) bool {
	now := s.elapsed()
	switch {
	case expired*usualShare <= all:
		s.purges.many = 0
		return true
	case s.purges.many == 0:
		s.purges.many = now
		s.log.Warn("unusually many carts have expired: they are purged in a day, unless a clock is found to be wrong", "expired", expired, "all", all)
	}
	return now-s.purges.many >= int64(patience) // and so does what one purge leaves to the next
}

var errClock = errors.New("cart: the clock may be wrong")

// agreedTime returns a time that is surely past: by the clocks of this node, of most of the others, and of the store where it
// has one. It returns an error where they do not agree, or this one was set since the last call.
func (s *Service) agreedTime(ctx context.Context) (time.Time, error) {
	r, now := s.readClock()
	step := time.Duration(r.lead - s.purges.lead)
	s.purges.lead = r.lead
	switch {
	case r.off != 0:
		return now, fmt.Errorf("%w: the other ones say that it is %v off", errClock, r.off.Abs().Round(time.Second))
	case step.Abs() > maxStep:
		return now, fmt.Errorf("%w: it was set by %v", errClock, step.Round(time.Second))
	}
	now = now.Add(r.doubt)
	for _, p := range r.slow { // what was written then is older than it seems; renew may have missed some
		now = earlier(now, p.From.Time().Add(TimeToLive+TimeToPurge))
	}
	if store, ok := s.store.(timekeeper); ok {
		there, err := store.Time(ctx)
		if err != nil {
			return now, err
		}
		now = earlier(now, there)
	}
	return now, nil
}

// maxStep is by how much a clock may be set in an hour without being doubted.
const maxStep = 5 * time.Minute

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

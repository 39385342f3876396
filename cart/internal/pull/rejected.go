package pull

import (
	"context"
	"math/bits"
	"time"

	"cartd/cart/rules"
	"cartd/internal/base/retry"
	"cartd/internal/base/slots"
)

const maxRejectedDelay = 10 * time.Minute

// slotSet is a bitmap of slots.
type slotSet [slots.Count / 8]byte

func (s *slotSet) add(slot int) { s[slot/8] |= 1 << (slot % 8) }

func (s *slotSet) has(slot int) bool { return s[slot/8]&(1<<(slot%8)) != 0 }

func (s *slotSet) len() (n int) {
	for _, b := range s {
		n += bits.OnesCount8(b)
	}
	return n
}

// nextRange returns the ids above after in the first run of consecutive slots that has any, as the range (from, last].
func (s *slotSet) nextRange(after rules.ID) (from, last rules.ID, found bool) {
	for slot := slots.Of(after); slot < slots.Count; slot++ {
		end := rules.ID(slots.Into(rules.LastID, slot))
		switch {
		case s.has(slot) && end != after:
			last, found = end, true
		case found:
			return after, last, true
		default:
			after = end
		}
	}
	return after, last, found
}

// retries is the state of a source's attempts to save the carts that the local store has rejected. The bookmark lists
// their slots, which takes the same space for any number of carts. An attempt compares those slots with the remote
// region again, so it does not depend on the log.
type retries struct {
	delay retry.Backoff
	next  time.Duration // when the next attempt is due
	carts int           // how many carts were rejected in the last complete attempt

	attempt attempt
}

// attempt is the progress of one comparison of the rejected slots. The zero value has not started.
type attempt struct {
	started  bool
	after    rules.ID // the slots have been compared up to this cart
	rejected slotSet  // the slots with a rejection since the attempt started, by any part of the pull
	carts    int      // how many carts the attempt itself could not save
}

// noteRejected adds the slots of rejected carts to the progress, so that the next bookmark has them.
func (s *source) noteRejected(rejected []rejection) {
	for _, r := range rejected {
		slot := slots.Of(r.id)
		if s.retries.attempt.started {
			s.retries.attempt.rejected.add(slot)
		}
		if s.progress.rejected.has(slot) {
			continue
		}
		s.progress.rejected.add(slot)
		s.retries.delay.Reset() // the cause may be as brief as a row lock
		s.retries.next = min(s.retries.next, s.now()+eagerInterval)
		s.logRejection(r)
	}
}

func (s *source) retryIsDue() bool {
	return s.progress.rejected != slotSet{} && s.now() >= s.retries.next
}

// continueRetry compares one page of the rejected slots. After the last page, it removes the slots without a further
// rejection from the bookmark.
func (s *source) continueRetry(ctx context.Context) error {
	a := &s.retries.attempt
	a.started = true
	if after, last, found := s.progress.rejected.nextRange(a.after); found {
		c, err := s.copyPage(ctx, after, last)
		if err != nil {
			return err
		}
		a.after = c.Reached
		a.carts += len(c.rejected)
		return nil
	}
	p := s.progress
	p.rejected = a.rejected
	if err := s.advance(ctx, p); err != nil {
		return err
	}
	s.retries.carts = a.carts
	s.retries.next = s.now() + s.retries.delay.Next()
	s.retries.attempt = attempt{}
	return nil
}

package sqlite

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

const (
	// maxLogEntries limits a changeLog to about 13 MiB.
	maxLogEntries = 1 << 18
	// trimmedAtOnce is how many of the oldest entries a full log drops.
	trimmedAtOnce = maxLogEntries / 4
)

// changeLog lists the changed carts in memory, from its first read on. It ends with the process, so neither a restore nor the
// writes of another release can make it skip a change. A table would have to detect both. Store.mu guards it.
type changeLog struct {
	id      int64
	trimmed uint64 // the number of entries before carts
	carts   []rules.ID
	unread  map[rules.ID]bool // the carts with an entry since the last read, which also stands for their further changes
}

// logPosition is the content of a [store.LogPosition].
type logPosition struct {
	Log  int64
	Next uint64 // the number of the first entry that the reader has not seen
}

// add logs a change of a cart. It does nothing if l is nil.
func (l *changeLog) add(id rules.ID) {
	if l == nil || l.unread[id] {
		return
	}

	if len(l.carts) == maxLogEntries {
		l.carts = append(l.carts[:0], l.carts[trimmedAtOnce:]...)
		l.trimmed += trimmedAtOnce
		clear(l.unread)
	}
	l.carts = append(l.carts, id)
	l.unread[id] = true
}

// read returns up to limit entries after a position.
func (l *changeLog) read(after store.LogPosition, limit int) store.LogPage {
	l.unread = make(map[rules.ID]bool) // unlike clear, this frees the memory of a backlog

	var p logPosition
	_, err := binary.Decode(after, binary.BigEndian, &p)
	end := l.trimmed + uint64(len(l.carts))
	page := store.LogPage{Server: l.id, Gap: err != nil || p.Log != l.id || p.Next < l.trimmed || p.Next > end}
	if page.Gap {
		p = logPosition{Log: l.id, Next: end}
	}

	for ; p.Next < end && len(page.Changes) < limit; p.Next++ {
		page.Changes = append(page.Changes, store.StoredVersion{ID: l.carts[p.Next-l.trimmed]})
	}
	page.More = p.Next < end
	page.Next, _ = binary.Append(nil, binary.BigEndian, p) // cannot fail for a fixed size
	return page
}

// Changes implements [store.ChangeReader]. Its first call starts the log. The entries have no versions. It does no I/O.
func (s *Store) Changes(_ context.Context, after store.LogPosition, limit int) (store.LogPage, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.changes == nil {
		s.changes = &changeLog{id: rand.Int64()}
	}
	return s.changes.read(after, limit), nil
}

// States implements [store.ChangeReader]. It measures the states with [store.Listed.Size], because pending ones are not encoded.
func (s *Store) States(ctx context.Context, ids []rules.ID, maxBytes int) (states []*crdt.State, _ error) {
	size := 0
	for _, id := range ids {
		state, err := s.Load(ctx, id)
		if err != nil && !isUnreadable(err) && !errors.Is(err, rules.ErrNotFound) {
			return nil, err
		}

		states = append(states, state)
		if state != nil {
			size += store.Listed{State: state}.Size()
		}
		if size >= maxBytes {
			break
		}
	}
	return states, nil
}

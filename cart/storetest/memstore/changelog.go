package memstore

import (
	"context"
	"encoding/binary"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// changeLog lists commits in their order. A position is the log's id and the serial of the last commit that was read.
type changeLog struct {
	id      int64 // changes when the log is dropped
	trimmed int64 // the serial of the last commit that was trimmed
	commits []loggedCommit
}

type loggedCommit struct {
	serial  int64
	at      time.Time
	changes []store.StoredVersion
}

// Erasure lists a cart for [Store.Erasures].
type Erasure struct {
	ID rules.ID
	At time.Time
}

// end returns the serial of the last commit.
func (l *changeLog) end() int64 {
	if len(l.commits) == 0 {
		return l.trimmed
	}
	return l.commits[len(l.commits)-1].serial
}

// has reports whether the log has, or has trimmed, the commit with the given serial.
func (l *changeLog) has(serial int64) bool {
	return serial == l.trimmed || slices.ContainsFunc(l.commits, func(c loggedCommit) bool { return c.serial == serial })
}

func (l *changeLog) position(serial int64) store.LogPosition {
	p := binary.BigEndian.AppendUint64(nil, uint64(l.id))
	return binary.BigEndian.AppendUint64(p, uint64(serial))
}

// parse returns the serial in a position, and whether the log can be continued there.
func (l *changeLog) parse(p store.LogPosition) (serial int64, ok bool) {
	if len(p) != 16 || int64(binary.BigEndian.Uint64(p)) != l.id {
		return 0, false
	}
	serial = int64(binary.BigEndian.Uint64(p[8:]))
	return serial, serial >= l.trimmed
}

// EnableLog implements [store.ChangeLog].
func (s *Store) EnableLog() { s.logs.Store(true) }

func (db *Database) appendLogLocked(changes []store.StoredVersion) {
	now := db.Now()
	db.log.commits = append(db.log.commits, loggedCommit{db.nextSerialLocked(), now, changes})
	for _, c := range changes {
		if db.Carts[c.ID].Erased {
			db.Erased = append(db.Erased, Erasure{c.ID, now})
		}
	}
}

// Changes implements [store.ChangeLog].
func (s *Store) Changes(ctx context.Context, after store.LogPosition, limit int) (page store.LogPage, _ error) {
	if err := s.begin(ctx, "Changes"); err != nil {
		return page, err
	}
	defer s.Unlock()

	l := &s.log
	page.Server, page.Next = s.Server.Load(), l.position(l.end())
	seen, ok := l.parse(after)
	if !ok {
		page.Gap = true
		return page, nil
	}

	page.Rewound = !l.has(seen)
	for _, c := range l.commits {
		if c.serial <= seen {
			continue
		}
		if len(page.Changes) >= limit {
			page.More = true
			break
		}
		page.Changes = append(page.Changes, c.changes...)
		page.Next = l.position(c.serial)
	}
	return page, nil
}

// Erasures implements [store.ChangeLog]. Its position is the last id of a page.
func (s *Store) Erasures(ctx context.Context, after store.LogPosition, limit int) (ids []rules.ID, next store.LogPosition, _ error) {
	if err := s.begin(ctx, "Erasures"); err != nil {
		return nil, nil, err
	}
	defer s.Unlock()

	for _, e := range s.Erased {
		if slices.Compare(e.ID[:], after) > 0 {
			ids = append(ids, e.ID)
		}
	}
	slices.SortFunc(ids, compareIDs)
	if len(ids) > limit {
		ids = ids[:limit]
		next = slices.Clone(ids[limit-1][:])
	}
	return ids, next, nil
}

// TrimLog implements [store.ChangeLog].
func (s *Store) TrimLog(ctx context.Context, age time.Duration) error {
	if err := s.begin(ctx, "TrimLog"); err != nil {
		return err
	}
	defer s.Unlock()

	l := &s.log
	for len(l.commits) > 1 && s.Now().Sub(l.commits[0].at) >= age {
		l.trimmed = l.commits[0].serial
		l.commits = l.commits[1:]
	}
	s.Erased = slices.DeleteFunc(s.Erased, func(e Erasure) bool { return s.Now().Sub(e.At) > store.ErasureLogAge })
	return nil
}

// DropLog implements [store.ChangeLog].
func (s *Store) DropLog(ctx context.Context) error {
	if err := s.begin(ctx, "DropLog"); err != nil {
		return err
	}
	defer s.Unlock()
	s.log = changeLog{id: s.nextSerialLocked()}
	return nil
}

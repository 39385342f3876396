package sim

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"cartd/cart/postgres/logpos"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Like the PostgreSQL store, a simStore leaves the positions and the trimming of its change log to package logpos.

func (s *simStore) EnableLog() { s.logs = true }

// appendLog logs the current versions of carts as the work of a transaction.
func (d *database) appendLog(x transaction, ids []rules.ID) {
	if len(ids) == 0 {
		return
	}
	x.Time = d.clock().UnixMicro()
	d.update(func(r *records) {
		if slices.ContainsFunc(r.log, func(row logpos.Row) bool { return row.Epoch == x.Epoch && row.Txid > x.Txid }) {
			d.world.count["commits out of order"]++
		}
		r.log = append(slices.Clip(r.log), logpos.Row{Commit: x.Commit, Changes: d.versionsOf(ids)})
		for _, id := range ids {
			if state := d.last(id).state; state != nil && state.Erased {
				r.erasures = append(slices.Clip(r.erasures), erasure{id, d.world.now})
			}
		}
	})
}

func (d *database) versionsOf(ids []rules.ID) (versions []store.StoredVersion) {
	for _, id := range ids {
		if state := d.last(id).state; state != nil {
			versions = append(versions, store.StoredVersion{ID: id, Version: store.VersionHash(id, state)})
		}
	}
	return versions
}

// view returns the log as a statement would see it now. It gives the log an identity if it has none.
func (d *database) view() logpos.View {
	if d.records().header.ID == 0 {
		d.update(func(r *records) { r.header.ID = d.world.rand.Int64() | 1 })
	}
	r, t := d.records(), &d.transactions
	v := logpos.View{Header: r.header, Epoch: t.epoch, Xmax: t.xmax}
	for _, txid := range t.running {
		if txid < t.xmax {
			v.Running = append(v.Running, txid)
		}
	}
	for _, row := range r.log {
		if i := slices.IndexFunc(v.Newest, func(c logpos.Commit) bool { return c.Epoch == row.Epoch }); i < 0 {
			v.Newest = append(v.Newest, row.Commit)
		} else if v.Newest[i].Txid < row.Txid {
			v.Newest[i] = row.Commit
		}
	}
	return v
}

func (s *simStore) Changes(_ context.Context, after store.LogPosition, limit int) (store.LogPage, error) {
	w := s.world
	if w.plan.smallPages {
		limit = 1
	}
	return query(s, func() store.LogPage {
		v, p, log := s.view(), logpos.DecodePosition(after), s.records().log
		var unseen []logpos.Row
		for _, row := range log {
			if !p.Covers(row.Commit) {
				unseen = append(unseen, row)
			}
		}
		exists := func(c logpos.Commit) bool {
			return slices.ContainsFunc(log, func(row logpos.Row) bool { return row.Commit == c })
		}
		page, next := v.Read(p, unseen, exists, limit)
		page.Next, page.Server = next.Encode(), s.files // PostgreSQL's epoch also changes with the tables, unlike the model's
		if page.Gap && len(after) > 0 {
			w.count["log gaps"]++
		}
		if page.Rewound {
			w.count["logs rewound"]++
		}
		if len(page.Changes) > 0 || page.Gap || page.Rewound {
			w.trace("%s reads the log of %s:%s, gap %v, rewound %v", s.node.name(), s.name, w.labels(page.Changes), page.Gap, page.Rewound)
		}
		return page
	})
}

// labels lists the carts of versions for the trace.
func (w *world) labels(versions []store.StoredVersion) (list string) {
	for _, v := range versions {
		list += " " + w.label(v.ID)
	}
	return list
}

// Erasures returns all erasures in a single page.
func (s *simStore) Erasures(context.Context, store.LogPosition, int) ([]rules.ID, store.LogPosition, error) {
	ids, err := query(s, func() (ids []rules.ID) {
		for _, e := range s.records().erasures {
			if s.world.now-e.at <= store.ErasureLogAge {
				ids = append(ids, e.id)
			}
		}
		return ids
	})
	return ids, nil, err
}

func (s *simStore) TrimLog(_ context.Context, age time.Duration) error {
	return s.write("trim", func(transaction) { s.trim(age) })
}

func (s *simStore) DropLog(context.Context) error {
	return s.write("drop", func(transaction) {
		s.world.trace("%s drops the log of %s", s.node.name(), s.name)
		s.update(func(r *records) { r.header, r.log = logpos.Header{}, nil })
	})
}

// trim deletes the rows of the log that are older than age.
func (d *database) trim(age time.Duration) {
	v := d.view()
	apply := func(h logpos.Header, deleted []logpos.Commit) {
		v.Header = h
		d.world.trace("%s trims %d rows of its log", d.name, len(deleted))
		d.update(func(r *records) {
			r.header = h
			r.log = slices.DeleteFunc(slices.Clone(r.log), func(row logpos.Row) bool {
				return slices.Contains(deleted, logpos.Commit{Epoch: row.Epoch, Txid: row.Txid})
			})
		})
	}
	aboveFloor := func(epoch int64) (commits []logpos.Commit) {
		for _, row := range d.records().log {
			if row.Epoch == epoch && row.Txid >= v.Header.Floor(epoch).Next {
				commits = append(commits, row.Commit)
			}
		}
		slices.SortFunc(commits, func(a, b logpos.Commit) int { return cmp.Compare(a.Txid, b.Txid) })
		return commits
	}
	for _, newest := range v.Newest {
		if h, deleted := v.Trim(newest.Epoch, aboveFloor(newest.Epoch), d.clock(), age); len(deleted) > 0 {
			apply(h, deleted)
		}
	}
	isLast := func(c logpos.Commit) bool { return len(aboveFloor(c.Epoch)) == 1 }
	if h, deleted, due := v.Retire(d.world.rand.Int64()|1, isLast, d.clock(), age); due {
		apply(h, deleted)
	}
}

func (s *simStore) VersionsOf(_ context.Context, ids []rules.ID) ([]store.StoredVersion, error) {
	return query(s, func() []store.StoredVersion { return s.versionsOf(ids) })
}

func (s *simStore) States(_ context.Context, ids []rules.ID, maxBytes int) ([]*crdt.State, error) {
	return query(s, func() (states []*crdt.State) {
		for _, id := range ids {
			state, _ := s.last(id).load() // a cart that cannot be loaded has no state
			states = append(states, state)
			if state != nil {
				maxBytes -= len(crdt.AppendState(nil, state))
			}
			if maxBytes <= 0 || s.world.plan.smallPages {
				break
			}
		}
		return states
	})
}

func (s *simStore) Bookmark(_ context.Context, name string) (store.Bookmark, error) {
	return query(s, func() store.Bookmark {
		return store.Bookmark{Name: name, Value: slices.Clone(s.records().bookmarks[name]), Server: s.files}
	})
}

func (s *simStore) SwapBookmark(_ context.Context, old store.Bookmark, value []byte) (_ store.Bookmark, swapped bool, _ error) {
	next := store.Bookmark{Name: old.Name, Value: slices.Clone(value), Server: old.Server}
	err := s.write("bookmark", func(transaction) {
		swapped = s.files == old.Server && bytes.Equal(s.records().bookmarks[old.Name], old.Value)
		s.world.trace("%s swaps the bookmark %s: %v", s.node.name(), old.Name, swapped)
		if swapped {
			s.update(func(r *records) {
				all := map[string][]byte{}
				maps.Copy(all, r.bookmarks)
				all[old.Name], r.bookmarks = next.Value, all
			})
		}
	})
	if err != nil || !swapped {
		return old, false, err
	}
	return next, true, nil
}

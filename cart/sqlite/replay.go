package sqlite

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// folds holds the journal's deltas by cart.
type folds map[rules.ID]*fold

// readTable adds the batches in the journal table. It returns the number of the last row, up to which the table and the
// snapshots replace the journal files. It reads all rows before it reports the damaged ones.
func (all folds) readTable(ctx context.Context, db *sql.DB) (covered int64, size journalSize, err error) {
	rows, err := db.QueryContext(ctx, "SELECT seq, batch, checksum FROM journal ORDER BY seq")
	if err != nil {
		return 0, size, fmt.Errorf("read the journal: %w", err)
	}
	defer rows.Close()
	var broken []string
	for rows.Next() {
		var checksum int64
		var batch sql.RawBytes
		if err := rows.Scan(&covered, &batch, &checksum); err != nil {
			return 0, size, fmt.Errorf("read the journal: %w", err)
		}
		if sum := xxhash.Sum64(batch); sum != uint64(checksum) {
			broken = append(broken, fmt.Sprintf("row %d (%d bytes, checksum is %016x, want %016x)", covered, len(batch), sum, uint64(checksum)))
		} else if err := all.add(batch); err != nil {
			return 0, size, newerJournalError(fmt.Sprintf("batch %d of the journal", covered), err)
		}
		size.add(batch)
	}
	if err := rows.Err(); err != nil {
		return 0, size, fmt.Errorf("read the journal after row %d: %w; restore a backup of the directory", covered, err)
	}
	if len(broken) > 0 {
		return 0, size, fmt.Errorf("%w: in the journal table: %s; these rows contain acknowledged changes that are not in a "+
			"snapshot yet; restore a backup of the directory, or continue without these changes by deleting the rows "+
			"manually (DELETE FROM journal WHERE seq = …)", store.ErrDamaged, strings.Join(broken, ", "))
	}
	return covered, size, nil
}

// add decodes a batch and adds its changes.
func (all folds) add(batch []byte) error {
	return decodeBatch(batch, func(c change) {
		f := all[c.id]
		if f == nil {
			f = new(fold)
			all[c.id] = f
		}
		f.push(c.delta)
	})
}

// pending returns a pending entry for each cart. It assumes that none of the changes are in a snapshot yet.
func (all folds) pending() map[rules.ID]entry {
	pending := make(map[rules.ID]entry, len(all))
	for id, f := range all {
		e := entry{deltas: f.deltas()}
		if slices.ContainsFunc(e.deltas, func(d *crdt.Delta) bool { return d.Erased }) {
			e = entry{state: &crdt.State{Erased: true}}
		}
		pending[id] = e
	}
	return pending
}

// fold merges the deltas of one cart. Deltas that are not mergeable form separate runs.
type fold []*run

// maxRunsSearched bounds how many of the latest runs push examines to find one that a delta can be merged into.
const maxRunsSearched = 64

func (f *fold) push(d *crdt.Delta) {
	for i := len(*f) - 1; i >= max(0, len(*f)-maxRunsSearched); i-- {
		if r := (*f)[i]; mergeable(r.span(), d) {
			r.push(d)
			return
		}
	}
	*f = append(*f, &run{base: d.Base, vv: d.VV, erased: d.Erased, stack: []*crdt.Delta{d}, n: 1})
}

func (f *fold) deltas() []*crdt.Delta {
	all := make([]*crdt.Delta, len(*f))
	for i, r := range *f {
		all[i] = r.delta()
	}
	return all
}

// run is a sequence of mergeable deltas. As with the digits of a binary counter, each delta on the stack represents at
// least twice as many as the next. Merging n in-order deltas therefore costs O(n log n) instead of O(n²).
type run struct {
	base, vv crdt.VV // base and version vector of the merged run
	erased   bool
	stack    []*crdt.Delta
	n        uint
}

// span returns a delta with the base and version vector of r, but without content.
func (r *run) span() *crdt.Delta {
	return &crdt.Delta{State: crdt.State{VV: r.vv, Erased: r.erased}, Base: r.base}
}

func (r *run) push(d *crdt.Delta) {
	if !r.precedes(d) { // merge with the whole run, because there may be a gap between d and the latest deltas
		d = crdt.Merge(r.delta(), d)
		*r = run{base: d.Base, vv: d.VV, erased: d.Erased, stack: append(r.stack[:0], d), n: 1}
		return
	}
	r.vv = r.vv.Join(d.VV)
	r.stack = append(r.stack, d)
	r.n++
	for n := r.n; n&1 == 0; n >>= 1 {
		r.pop()
	}
}

// precedes reports whether the events of d directly follow those of r.
func (r *run) precedes(d *crdt.Delta) bool {
	return !d.Erased && !slices.ContainsFunc(d.VV, func(end crdt.Dot) bool {
		base := d.Base.Get(end.Replica)
		return base < end.Seq && base != r.vv.Get(end.Replica)
	})
}

// pop merges the top two deltas of the stack.
func (r *run) pop() {
	n := len(r.stack)
	r.stack[n-2] = crdt.Merge(r.stack[n-2], r.stack[n-1])
	r.stack = r.stack[:n-1]
}

func (r *run) delta() *crdt.Delta {
	for len(r.stack) > 1 {
		r.pop()
	}
	return r.stack[0]
}

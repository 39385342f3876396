package sim

import (
	"fmt"
	"slices"
	"time"

	"cartd/cart/postgres/logpos"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
)

// records is what a database keeps beside its carts. Its slices and maps are replaced instead of modified, so a copy is
// a snapshot.
type records struct {
	at        time.Duration // when the last transaction committed
	xmax      int64         // the txid after the highest one that had ended by then
	header    logpos.Header
	log       []logpos.Row // in commit order
	erasures  []erasure
	bookmarks map[string][]byte
	queues    [store.Queues][]store.QueueEntry
}

// erasure lists a cart for [store.ChangeLog.Erasures].
type erasure struct {
	id rules.ID
	at time.Duration
}

// transactions numbers a server's transactions like PostgreSQL: each gets its id when it begins, and they end in any
// order.
type transactions struct {
	epoch   int64 // identifies the run of the server
	next    int64
	xmax    int64   // the txid after the highest one that has ended
	running []int64 // ascending
}

// transaction is a transaction that has begun.
type transaction struct {
	logpos.Commit
	database *database
}

func (d *database) begin() transaction {
	t := &d.transactions
	t.running = append(t.running, t.next)
	t.next++
	return transaction{logpos.Commit{Epoch: t.epoch, Txid: t.next - 1}, d}
}

// end ends the transaction, unless a restart has aborted it.
func (x transaction) end() {
	if t := &x.database.transactions; t.epoch == x.Epoch {
		t.running = slices.DeleteFunc(t.running, func(txid int64) bool { return txid == x.Txid })
		t.xmax = max(t.xmax, x.Txid+1)
	}
}

// clock returns the time on the database's clock.
func (d *database) clock() time.Time { return epoch.Add(d.world.now + d.clockError) }

// records returns the current records.
func (d *database) records() records { return d.history[len(d.history)-1] }

// update commits a change of the records.
func (d *database) update(change func(*records)) {
	r := d.records()
	change(&r)
	r.at, r.xmax = d.world.now, d.transactions.xmax
	d.history = append(d.history, r)
}

// restart starts a new run of the server, which reuses the txids after its last commit. Epochs have no order.
func (d *database) restart() {
	d.incarnation++
	d.files++
	xmax := d.records().xmax
	d.transactions = transactions{epoch: d.files * 7919 % 10007, next: xmax, xmax: xmax}
}

// rewind takes the records back to an earlier time.
func (d *database) rewind(to time.Duration) {
	for len(d.history) > 1 && d.records().at > to {
		d.history = d.history[:len(d.history)-1]
	}
}

// backup is a consistent copy of a database.
type backup struct {
	rows    map[rules.ID][]row
	records records
}

func (d *database) backUp() *backup {
	b := &backup{make(map[rules.ID][]row), d.records()}
	for id, rows := range d.rows {
		b.rows[id] = slices.Clip(rows)
	}
	return b
}

// restore replaces the whole database with a backup. No process may be running.
func (d *database) restore(b *backup) {
	d.rows, d.history = b.rows, []records{b.records}
	d.notes = memstore.NewDatabase()
	if d.logged() {
		d.reopen()
	}
}

// wipe empties the database. No process may be running.
func (d *database) wipe() { d.restore(&backup{rows: make(map[rules.ID][]row)}) }

// reopen makes restored contents available in one of the ways that an operator may choose.
func (d *database) reopen() {
	w := d.world
	switch w.rand.IntN(4) {
	case 0:
		w.trace("%s has new tables", d.name)
		d.incarnation++
		d.files++
	case 1:
		w.trace("%s has truncated and reloaded its tables", d.name)
		d.files++
	default:
		w.trace("%s has a new server", d.name)
		d.restart()
	}
}

// write runs a statement that writes, by calling apply when it commits. If write returns an error, the statement may
// still have taken effect, or may do so later.
func (s *simStore) write(name string, apply func(transaction)) error {
	w := s.world
	if s.node.dead {
		return errGone
	}
	began, sent, incarnation := w.now, !s.down, s.incarnation
	x := s.begin()
	err := s.oneWay(began)
	if wait := s.lockWait(); err == nil && wait > 0 {
		w.sleep(wait, s.node.gone)
		if err = s.oneWay(began); err == nil && s.incarnation != incarnation {
			err = errDown
		}
	}
	switch {
	case err == nil:
		x.end()
		apply(x)
	case sent && w.rand.IntN(2) == 0:
		w.trace("%s %s: later", s.node.name(), name)
		w.count["unsure"]++
		late := time.Second
		if s.node.dead { // a database soon aborts the work of a disconnected client
			late = lateCommitWindow
		}
		w.after(time.Duration(w.rand.Int64N(int64(late))), func() {
			x.end()
			if s.incarnation == incarnation { // otherwise the statement went to the former primary
				apply(x)
				if s.node.dead { // the retained write is gone with the process, so no failover may lose this commit
					s.standby.floor = max(s.standby.floor, w.now)
				}
			}
		})
		return err
	default:
		x.end()
		return err
	}
	if err = s.oneWay(began); err == nil && w.rand.Float64() < s.lostAckRate {
		err = fmt.Errorf("%w: the answer was lost", store.ErrUnavailable)
	}
	if err != nil {
		w.count["unsure"]++
	}
	return err
}

// lockWait draws how long a statement waits for a lock, while later transactions commit.
func (s *simStore) lockWait() time.Duration {
	switch w := s.world; {
	case w.silent:
		return time.Duration(w.rand.IntN(2)) * 1200 * time.Millisecond // longer than the interval between two reads of the log
	case s.logs && w.rand.IntN(16) == 0:
		return time.Duration(w.rand.Int64N(int64(300 * time.Millisecond)))
	}
	return 0
}

// query runs a statement that reads. The result of read may be outdated when it arrives.
func query[T any](s *simStore, read func() T) (result T, _ error) {
	began := s.world.now
	if err := s.oneWay(began); err != nil {
		return result, err
	}
	found := read()
	if err := s.oneWay(began); err != nil {
		return result, err
	}
	return found, nil
}

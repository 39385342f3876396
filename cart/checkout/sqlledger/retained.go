package sqlledger

import (
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

const (
	maxRetained   = 64 << 20 // bytes; enough for one minute at about 900 sales per second
	decisionBytes = 400      // memory per decision, excluding the row data that it points to
	attemptBytes  = 128      // memory per earlier payment attempt or watch, with a typical reference
)

// Retained keeps sales, cancellations, payment attempts and erasures in memory for as long as a database standby may be
// missing them, so that they can be reinserted after a failover. The zero value retains nothing.
type Retained struct {
	lag   time.Duration
	log   *slog.Logger
	owner atomic.Pointer[Ledger] // the ledger that adds the changes; nil until New
	saved []*savedFile           // loaded, and not reinserted yet

	mu                    sync.Mutex
	ledgerID              string      // of the ledger that last had all decisions
	receipt               string      // the newest among the decisions
	decisions             []*decision // oldest first
	bySubject             map[Subject]*decision
	bytes, replaced       int       // replaced counts the decisions that a later one has replaced
	warned                time.Time // when the last warning about a full buffer was logged
	reinstated, soldTwice int64
}

// Subject identifies a checkout or, if Erased is true, an erased cart.
type Subject struct {
	ID     [16]byte
	Erased bool
}

// decision is a retained sale, cancellation, change of a payment attempt, or erasure.
type decision struct {
	Subject
	row      checkout.Row // zero for an erasure
	since    time.Time
	replaced bool // a later decision includes this one, so row was dropped
}

// includes reports whether reinserting d has all the effects of reinserting other, which has the same subject. A
// reinstated sale overrides a cancellation.
func (d *decision) includes(other *decision) bool {
	state := d.row.State
	includesState := state == other.row.State || state == checkout.Completed || !isFinal(other.row.State)
	return includesState && d.row.Attempts.Includes(other.row.Attempts)
}

func (d *decision) size() int {
	return decisionBytes + len(d.row.Goods) + len(d.row.Personal) + attemptBytes*(len(d.row.EarlierAttempts)+len(d.row.Watches))
}

// Retain returns a Retained that keeps each change for lag.
func Retain(lag time.Duration, log *slog.Logger) *Retained {
	return &Retained{lag: lag, log: log, bySubject: make(map[Subject]*decision)}
}

// addCheckout retains a checkout that may have become final recently, or whose payment may have changed. A row has no
// time of its cancellation or its attempt's end, so it qualifies for as long as it could otherwise be completed.
func (r *Retained) addCheckout(row checkout.Row) {
	const skew = time.Minute // maximum clock difference between ready nodes
	var recent bool
	switch {
	case row.State == checkout.Completed:
		recent = time.Since(row.CompletedAt) < r.lag+skew
	case len(row.Watches) > 0:
		recent = time.Since(row.ExpiresAt) < checkout.SlowPayment+skew
	case row.State == checkout.Cancelled, row.Attempts.Started > 0:
		recent = time.Since(row.ExpiresAt) < checkout.LatePayment+skew
	}
	if recent {
		r.add(&decision{Subject: Subject{ID: row.ID}, row: row})
	}
}

func (r *Retained) addErasures(carts ...rules.ID) {
	for _, id := range carts {
		r.add(&decision{Subject: Subject{ID: id, Erased: true}})
	}
}

// HasFinal reports whether s is retained in a state that cannot change, so that [Retained.Fetch] would skip it.
func (r *Retained) HasFinal(s Subject) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	had := r.bySubject[s]
	if had == nil {
		return false
	}
	cannotChange := had.row.State == checkout.Completed && had.row.Attempts.Started == 0
	return s.Erased || cannotChange
}

// Fetch retains the subjects, in order. It reads from db only the checkouts that may differ from the retained ones.
func (r *Retained) Fetch(ctx context.Context, db Database, subjects []Subject) error {
	const perQuery = 500
	unretained := slices.DeleteFunc(slices.Clone(subjects), r.HasFinal)
	for page := range slices.Chunk(unretained, perQuery) {
		ids := make([]checkout.ID, len(page))
		var erased []rules.ID
		for i, s := range page {
			ids[i] = s.ID
			if s.Erased {
				erased = append(erased, s.ID)
			}
		}
		var t Transaction
		found := t.add(Args{"ids": list(ids)}, selectRows+"WHERE id IN @ids")
		goods := new(Statement)
		if len(erased) > 0 {
			goods = t.add(Args{"erased": list(erased)},
				"SELECT id, (SELECT goods"+itsOffer+") FROM cartd_ledger_checkouts WHERE id IN @erased OR cart IN @erased")
		}
		if err := db.Run(ctx, t); err != nil {
			return err
		}
		for _, row := range goods.Rows { // options are erased before the rest
			r.updateGoods(asID(row[0]), as[[]byte](row[1]))
		}
		rows := make(map[Subject]checkout.Row)
		for _, row := range asRows(found.Rows) {
			if isFinal(row.State) || row.Attempts.Started > 0 {
				rows[Subject{ID: row.ID}] = row
			}
		}
		for _, s := range page {
			if row, ok := rows[s]; ok || s.Erased {
				r.add(&decision{Subject: s, row: row})
			}
		}
	}
	return nil
}

// updateGoods replaces the goods of a checkout if it is retained, so that erased options are neither saved nor reinserted.
func (r *Retained) updateGoods(id checkout.ID, goods []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if d := r.bySubject[Subject{ID: id}]; d != nil {
		r.bytes += len(goods) - len(d.row.Goods)
		d.row.Goods = goods
	}
}

func (r *Retained) add(d *decision) {
	if r.lag == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch had := r.bySubject[d.Subject]; {
	case had == nil:
	case had.includes(d):
		return
	case d.includes(had): // a sale with a payment passes through several states, and only the last needs memory
		r.bytes -= had.size() - decisionBytes
		had.row, had.replaced = checkout.Row{}, true
		r.replaced++
	}
	r.bySubject[d.Subject] = d
	r.receipt = newerReceipt(r.receipt, receiptOf(d.row.Head))
	d.since = time.Now()
	r.decisions = append(r.decisions, d)
	for r.bytes += d.size(); r.bytes > maxRetained; r.dropOldestLocked() {
		if time.Since(r.warned) > time.Minute {
			r.warned = time.Now()
			r.log.Warn("ledger failover buffer full; dropping sales younger than --database-lag from memory; "+
				"they are saved, but a failover may lose them unless the standby is synchronous",
				"retained_for", time.Since(r.decisions[0].since).String())
		}
	}
}

func (r *Retained) dropOldestLocked() {
	d := r.decisions[0]
	r.bytes -= d.size()
	if d.replaced {
		r.replaced--
	}
	if r.bySubject[d.Subject] == d {
		delete(r.bySubject, d.Subject)
	}
	r.decisions[0] = nil
	r.decisions = r.decisions[1:]
	if len(r.decisions) == 0 {
		r.receipt = ""
	}
}

func (r *Retained) newestReceipt() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.receipt
}

// copyOfLocked copies the decisions that were not replaced, for use without the lock.
func copyOfLocked(decisions []*decision) (all []decision) {
	for _, d := range decisions {
		if !d.replaced {
			all = append(all, *d)
		}
	}
	return all
}

// Release drops the changes that were retained more than the lag before verifiedAt, a time at which the database had
// lost nothing. A standby had received them by then.
func (r *Retained) Release(verifiedAt time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.decisions) > 0 && verifiedAt.Sub(r.decisions[0].since) > r.lag {
		r.dropOldestLocked()
	}
}

// LatestIsIn reports whether l has the most recently retained changes. A ledger that was rolled back loses those first.
func (r *Retained) LatestIsIn(ctx context.Context, l *Ledger) (bool, error) {
	const sample = 16 // check several, because decisions are only roughly in commit order
	r.mu.Lock()
	latest := copyOfLocked(r.decisions[max(0, len(r.decisions)-sample):])
	r.mu.Unlock()
	lost, erased, err := l.findMissing(ctx, latest)
	return len(lost)+len(erased) == 0, err
}

// Reinstate reinserts the retained changes that l is missing. It restarts the retention period of all changes, because
// the next standby has to catch up first.
func (r *Retained) Reinstate(ctx context.Context, l *Ledger) error {
	r.mu.Lock()
	decisions := copyOfLocked(r.decisions)
	for _, d := range r.decisions {
		d.since = time.Now()
	}
	r.mu.Unlock()
	if err := r.reinsert(ctx, l, decisions, r.expected()); err != nil {
		return err
	}
	id, err := l.db.ID()
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ledgerID = id
	return nil
}

// expected returns the fingerprint of the ledger in which the retained changes were made.
func (r *Retained) expected() Fingerprint {
	if l := r.owner.Load(); l != nil {
		return l.Expected()
	}
	return Fingerprint{}
}

// reinsert adds the decisions that l is missing. They were made in a ledger with the fingerprint f.
func (r *Retained) reinsert(ctx context.Context, l *Ledger, decisions []decision, f Fingerprint) error {
	lost, erased, err := l.findMissing(ctx, decisions)
	if len(lost)+len(erased) == 0 {
		return err
	}
	if err := l.checkWitness(ctx, f); err != nil {
		return err
	}

	if err := l.eraseCarts(ctx, erased); err != nil {
		return err
	}
	marked, err := l.cartsOfErasedCustomers(ctx, lost) // the markers may be among those erasures
	if err != nil {
		return err
	}
	if err := l.eraseCarts(ctx, marked); err != nil {
		return err
	}

	j := join{into: l, recent: true}
	defer r.report(&j.Joined)
	// All followers retain nearly the same changes. They share the work by using random orders and skipping rows that
	// are already back.
	pages := slices.Collect(slices.Chunk(lost, pageSize))
	for _, i := range rand.Perm(len(pages)) {
		if err := j.addMissing(ctx, pages[i]); err != nil {
			return err
		}
	}
	return nil
}

func (l *Ledger) eraseCarts(ctx context.Context, carts []rules.ID) error {
	for page := range slices.Chunk(carts, pageSize) {
		if err := l.Erase(ctx, "", page, time.Now()); err != nil {
			return err
		}
	}
	return nil
}

// cartsOfErasedCustomers returns the carts of the lost checkouts whose customers have an erasure marker. If a cart was lost too, or
// purged, the erasure did not find it, and left only that marker.
func (l *Ledger) cartsOfErasedCustomers(ctx context.Context, lost []decision) (carts []rules.ID, _ error) {
	byMarker := make(map[rules.ID][]rules.ID)
	for _, d := range lost {
		if marker, ok := l.markerOf(d.row); ok {
			byMarker[marker] = append(byMarker[marker], d.row.Cart)
		}
	}

	for markers := range slices.Chunk(slices.Collect(maps.Keys(byMarker)), pageSize) {
		rows, err := l.run(ctx, Args{"carts": list(markers)}, erasedAmong)
		if err != nil {
			return nil, err
		}
		for _, marker := range asIDs[rules.ID](rows) {
			carts = append(carts, byMarker[marker]...)
		}
	}
	return carts, nil
}

// markerOf returns the id of the marker that would erase a checkout's cart, and false if that is no customer's cart.
func (l *Ledger) markerOf(row checkout.Row) (rules.ID, bool) {
	if l.key == nil || row.Customer == "" {
		return rules.ID{}, false
	}
	c, err := row.Checkout()
	if err != nil { // the join reports it
		return rules.ID{}, false
	}

	const generations = 20 // far below rules.MaxErasures, so that rows that match none cannot stall a failover
	for generation := range generations {
		if l.key.CartID(row.Customer, c.Currency, generation) == row.Cart {
			return l.key.MarkerID(row.Customer, generation), true
		}
	}
	return rules.ID{}, false
}

func (j *join) addMissing(ctx context.Context, decisions []decision) error {
	lost, _, err := j.into.findMissing(ctx, decisions)
	if len(lost) == 0 {
		return err
	}
	checkouts := make([]checkout.Opening, len(lost))
	for i, d := range lost {
		checkouts[i].Row = d.row
		if d.row.State == checkout.Expired {
			checkouts[i].Row.State = checkout.Open // so that a lost expiry happens again, with its event
		}
	}
	return j.add(ctx, checkouts)
}

// findMissing returns the retained checkouts that the ledger has lost or has in an earlier state, and the erased carts
// that it has not marked as erased.
func (l *Ledger) findMissing(ctx context.Context, decisions []decision) (lost []decision, erased []rules.ID, err error) {
	const perQuery = 2000
	for some := range slices.Chunk(decisions, perQuery) {
		has, err := l.lookUp(ctx, some)
		if err != nil {
			return nil, nil, err
		}
		for _, d := range some {
			state, found := has.states[d.Subject]
			_, cartErased := has.states[Subject{ID: d.row.Cart, Erased: true}]
			saleLost := d.row.State == checkout.Completed && state != checkout.Completed
			cancellationLost := d.row.State == checkout.Cancelled && found && !isFinal(state)
			rowLost := !found && !cartErased
			attemptsLost := !has.attempts[d.ID].Includes(d.row.Attempts)
			switch {
			case d.Erased:
				if !found {
					erased = append(erased, d.ID)
				}
			case saleLost, cancellationLost, rowLost, attemptsLost:
				lost = append(lost, d)
			}
		}
	}
	return lost, erased, nil
}

// stored is a ledger's data on some retained decisions.
type stored struct {
	states   map[Subject]checkout.State // of each checkout, and an empty state for each erased cart
	attempts map[checkout.ID]checkout.Attempts
}

func (l *Ledger) lookUp(ctx context.Context, decisions []decision) (stored, error) {
	var ids, carts [][]byte
	for _, d := range decisions {
		if d.Erased {
			carts = append(carts, d.ID[:])
		} else {
			ids, carts = append(ids, d.ID[:]), append(carts, d.row.Cart[:])
		}
	}
	args := Args{"ids": ids, "carts": carts}
	rows, err := l.run(ctx, args, `SELECT 'checkout', id, state FROM cartd_ledger_checkouts WHERE id IN @ids
		UNION ALL SELECT 'erasure', cart, '' FROM cartd_ledger_carts WHERE cart IN @carts AND erased
		UNION ALL SELECT 'attempts', checkout, `+packedAttempts+" FROM cartd_ledger_payments WHERE checkout IN @ids")
	has := stored{make(map[Subject]checkout.State), make(map[checkout.ID]checkout.Attempts)}
	for _, r := range rows {
		kind, id := r[0], asID(r[1])
		if kind == "attempts" {
			has.attempts[id] = asAttempts(r[2])
		} else {
			has.states[Subject{ID: id, Erased: kind == "erasure"}] = checkout.State(as[string](r[2]))
		}
	}
	return has, err
}

func (r *Retained) report(j *Joined) {
	if j.Checkouts > 0 {
		r.log.Warn("the ledger had lost sales or cancellations; reinserted them; "+
			"give the ledger a synchronous standby to prevent such losses in a failover", "checkouts", j.Checkouts)
	}
	for _, id := range j.SoldTwice {
		r.log.Error("items were sold twice while the ledger was missing this sale; "+
			"both checkouts stay completed, so review the orders and refund one", "checkout", id.String())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reinstated += int64(j.Checkouts)
	r.soldTwice += int64(len(j.SoldTwice))
}

// Len returns the number of retained changes.
func (r *Retained) Len() int64 { return r.stats().Retained }

func (r *Retained) stats() Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Stats{Retained: int64(len(r.decisions) - r.replaced), Reinstated: r.reinstated, SoldTwice: r.soldTwice}
}

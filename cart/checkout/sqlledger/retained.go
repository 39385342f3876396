package sqlledger

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
)

const (
	maxRetained = 64 << 20 // bytes: a minute of some 900 sales a second
	deedBytes   = 400      // beside what a deed points to
)

// Retained has the sales and erasures of a process for as long as a standby of the database may lack them. The zero value
// retains nothing.
type Retained struct {
	lag time.Duration
	log *slog.Logger

	mu                    sync.Mutex
	deeds                 []*deed // the oldest first
	sales                 map[checkout.ID]bool
	bytes                 int
	warned                time.Time // of the lack of room
	reinstated, soldTwice int64
}

// deed is a sale or an erasure.
type deed struct {
	sale   checkout.Row
	erased []cart.ID
	since  time.Time
}

func (d *deed) size() int {
	return deedBytes + len(d.sale.Goods) + len(d.sale.Personal) + len(d.erased)*len(cart.ID{})
}

// Retain returns what retains for lag.
func Retain(lag time.Duration, log *slog.Logger) *Retained {
	return &Retained{lag: lag, log: log, sales: make(map[checkout.ID]bool)}
}

func (r *Retained) addSale(row checkout.Row) {
	const skew = time.Minute // between the clocks of nodes that are ready
	if r.lag > 0 && row.State == checkout.Completed && time.Since(row.CompletedAt) < r.lag+skew {
		r.add(&deed{sale: row})
	}
}

func (r *Retained) addErasure(carts []cart.ID) {
	if r.lag > 0 && len(carts) > 0 {
		r.add(&deed{erased: slices.Clone(carts)})
	}
}

func (r *Retained) add(d *deed) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if d.erased == nil {
		if r.sales[d.sale.ID] {
			return
		}
		r.sales[d.sale.ID] = true
	}
	d.since = time.Now()
	r.deeds = append(r.deeds, d)
	for r.bytes += d.size(); r.bytes > maxRetained; r.dropOldest() {
		if time.Since(r.warned) > time.Minute {
			r.warned = time.Now()
			r.log.Warn("there is no room to retain sales for all of --database-lag", "retained_for", time.Since(r.deeds[0].since).String())
		}
	}
}

func (r *Retained) dropOldest() {
	r.bytes -= r.deeds[0].size()
	delete(r.sales, r.deeds[0].sale.ID)
	r.deeds[0] = nil
	r.deeds = r.deeds[1:]
}

// Release lets go of what a standby had by a time at which the database had lost nothing.
func (r *Retained) Release(whole time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.deeds) > 0 && whole.Sub(r.deeds[0].since) > r.lag {
		r.dropOldest()
	}
}

// LatestIsIn reports whether a ledger has what was retained last. One that went back lacks that first.
func (r *Retained) LatestIsIn(ctx context.Context, l *Ledger) (bool, error) {
	r.mu.Lock()
	latest := slices.Clone(r.deeds[max(0, len(r.deeds)-1):])
	r.mu.Unlock()
	if len(latest) == 0 {
		return true, nil
	}
	sales, erased, err := l.lacks(ctx, latest)
	return len(sales)+len(erased) == 0, err
}

// Reinstate gives a ledger what it lacks. All is retained anew, for the next standby has to catch up first.
func (r *Retained) Reinstate(ctx context.Context, l *Ledger) error {
	const perQuery = 2000
	r.mu.Lock()
	deeds := slices.Clone(r.deeds)
	for _, d := range deeds {
		d.since = time.Now()
	}
	r.mu.Unlock()
	j := join{into: l}
	defer r.report(&j.Joined)
	for some := range slices.Chunk(deeds, perQuery) {
		sales, erased, err := l.lacks(ctx, some)
		if err != nil {
			return err
		}
		for page := range slices.Chunk(erased, pageSize) {
			if err := l.Erase(ctx, "", page, time.Now()); err != nil {
				return err
			}
		}
		for page := range slices.Chunk(sales, pageSize) {
			if err := j.add(ctx, page); err != nil {
				return err
			}
		}
	}
	return nil
}

// lacks returns the sales that the ledger does not have as completed, and the carts that it does not have as erased.
func (l *Ledger) lacks(ctx context.Context, deeds []*deed) (sales []checkout.Opening, erased []cart.ID, err error) {
	var ids []checkout.ID
	for _, d := range deeds {
		if erased = append(erased, d.erased...); d.erased == nil {
			sales, ids = append(sales, checkout.Opening{Row: d.sale}), append(ids, d.sale.ID)
		}
	}
	rows, err := l.run(ctx, Args{"ids": list(ids), "carts": list(erased)}, `SELECT id FROM ledger_checkouts WHERE id IN @ids AND state = 'completed'
		UNION ALL SELECT cart FROM ledger_carts WHERE cart IN @carts AND erased`)
	has := make(map[[16]byte]bool)
	for _, r := range rows {
		has[asID(r[0])] = true
	}
	sales = slices.DeleteFunc(sales, func(o checkout.Opening) bool { return has[o.Row.ID] })
	return sales, slices.DeleteFunc(erased, func(id cart.ID) bool { return has[id] }), err
}

func (r *Retained) report(j *Joined) {
	if j.Checkouts > 0 {
		r.log.Warn("the ledger had lost sales, which are inserted again", "sales", j.Checkouts)
	}
	for _, id := range j.SoldTwice {
		r.log.Error("something was sold again while the ledger had lost its sale", "checkout", id.String())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reinstated += int64(j.Checkouts)
	r.soldTwice += int64(len(j.SoldTwice))
}

func (r *Retained) stats() Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Stats{Retained: int64(len(r.deeds)), Reinstated: r.reinstated, SoldTwice: r.soldTwice}
}

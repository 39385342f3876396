package customer

import (
	"context"
	"errors"
	"slices"
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

const sweepPageSize = 200

// Sweep empties the expired customer carts that are due, so that a later purge can delete them. It takes now minus gap
// as the current time, where gap is the time during which no process watched the clock. It stops early unless this node
// is caught up with all regions, because a write that it has not seen would extend a cart's life.
func (m *Manager) Sweep(ctx context.Context, now time.Time, gap time.Duration, guard clock.Safeguard) (swept int, err error) {
	if !m.o.KnowsCluster() {
		return 0, nil
	}
	now = now.Add(-rules.TimeToSweep)
	due := now.Add(-gap)
	q := store.Query{Kind: rules.CustomerCart, UpdatedBefore: due.Add(-rules.CustomerTimeToLive), Limit: sweepPageSize}
	for m.o.Carts.CaughtUp() {
		var page []store.Listed
		page, q.After, err = m.o.Store.List(ctx, q)
		if err != nil {
			return swept, err
		}
		// Carts of other owners count here too, so that the timers of all nodes agree: a new node may continue any of them.
		oldest := slices.IndexFunc(page, func(c store.Listed) bool { return needsSweep(c.State, due) })
		if oldest >= 0 && needsSweep(page[oldest].State, due.Add(-guard.Delay)) {
			var over bool
			gap, over = guard.Await(gap, m.warnOverdue)
			if !over {
				break
			}
			due = now.Add(-gap)
		}
		page = slices.DeleteFunc(page, func(c store.Listed) bool {
			return !needsSweep(c.State, due) || m.leftToFirstOwner(c.ID)
		})
		swept += m.sweepPage(ctx, page, due)
		if q.After == nil {
			guard.Reset()
			break
		}
	}
	return swept, nil
}

func (m *Manager) warnOverdue() {
	m.o.Logger.Warn("customer carts expired unusually long ago; delaying their sweep by a day, so check the clocks")
}

func needsSweep(state *crdt.State, expiredBefore time.Time) bool {
	_, swept := rules.PurgeTime(state)
	return !swept && state.Lifetime.Expires < crdt.TimestampAt(expiredBefore)
}

// sweepPage empties the carts of page and returns how many succeeded. Failures are left to the next sweep.
func (m *Manager) sweepPage(ctx context.Context, page []store.Listed, due time.Time) (swept int) {
	errs := make([]error, len(page))
	sched.ForEach(m.scheduler(), sched.FanOut, len(page), func(i int) {
		// The purge that follows deletes the only record of the cart's guests.
		if guests := rules.Guests(page[i].State, time.Time{}); len(guests) > 0 && m.o.ForgettingGuests != nil {
			_, errs[i] = m.o.ForgettingGuests(ctx, page[i].State, guests)
			if errs[i] != nil {
				return
			}
		}
		_, _, errs[i] = m.o.Carts.Amend(ctx, page[i].ID, store.Default, func(by rules.Editor, state *crdt.State) (*crdt.Delta, error) {
			if !needsSweep(state, due) { // the stored copy was out of date
				return nil, nil
			}
			return by.Sweep(state), nil
		})
	})
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil || errors.Is(err, rules.ErrNotFound) })
	if len(errs) > 0 {
		m.o.Logger.Warn("cannot empty some expired customer carts; retrying at the next purge", "carts", len(errs), "error", errs[0])
	}
	return len(page) - len(errs)
}

package purge

import (
	"errors"
	"time"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
)

const (
	scrubEvery = 15 * time.Minute
	// scrubSoon is the delay before the first scrub, by which time the node knows its peers, and before a retry.
	scrubSoon = time.Minute
	// queryErasures pauses for erasureQueryPause after each page of erasureQueryPage stored carts.
	erasureQueryPage  = 1024
	erasureQueryPause = 50 * time.Millisecond
)

// RunScrubs scrubs the store periodically until the tasks stop, so that the contents of erased and purged carts
// leave it within an hour.
func (j *Job) RunScrubs() {
	failing := false
	for wait := scrubSoon; j.Tasks.Sleep(wait); {
		err := errors.Join(j.queryErasures(), j.Store.Scrub(j.Tasks.Context()))
		switch {
		case j.Tasks.Stopping():
		case err != nil && !failing:
			j.Log.Warn("cannot scrub the remnants of erased carts from the store; retrying every minute", "error", err)
		case err == nil && failing:
			j.Log.Info("scrubbing has recovered; the remnants of erased carts are gone from the store")
		}
		failing = err != nil
		wait = scrubEvery
		if failing {
			wait = scrubSoon
		}
	}
}

// queryErasures asks the owners of every non-owned cart in the local store whether it was erased.
//
// A tombstone goes only to a cart's owners, but a former owner or a stand-in still has the cart in its store. It cannot
// simply delete that copy, which after a crash may contain writes that no owner has. Lost queries and replies are
// repeated at the next scrub.
func (j *Job) queryErasures() error {
	if j.Mode != source.ClusterLocal || j.o.Carts.OwnsAll() {
		return nil
	}
	for _, id := range j.Store.Incomplete() {
		j.o.Carts.QueryErasure(id)
	}
	for after := (rules.ID{}); ; {
		page, err := j.Store.Versions(j.Tasks.Context(), after, rules.LastID, erasureQueryPage)
		if err != nil {
			return err
		}
		for _, v := range page {
			after = v.ID
			if v.Version != source.ErasedVersion(v.ID) {
				j.o.Carts.QueryErasure(v.ID)
			}
		}
		if !j.Tasks.Sleep(erasureQueryPause) || len(page) < erasureQueryPage {
			return nil
		}
	}
}

package repair

import (
	"slices"

	"cartd/cart/internal/lease"
)

// PollFollowed wakes the followers of carts that other standalone nodes have changed, until the tasks stop. Under the lease
// it polls only once, for the changes from before the term.
func (j *Job) PollFollowed(keeper *lease.Keeper) {
	var polled uint32
	for j.Tasks.Sleep(lease.Interval) {
		term := keeper.Term()
		if term != 0 && term == polled {
			continue
		}
		if err := j.wakeFollowers(); err == nil {
			polled = term
		}
	}
}

// pollBatch is the number of carts whose versions are read at once.
const pollBatch = 1024

func (j *Job) wakeFollowers() error {
	for batch := range slices.Chunk(j.carts.Watched(), pollBatch) {
		versions, err := j.Store.Shared.VersionsOf(j.Tasks.Context(), batch)
		if err != nil {
			return err
		}
		for _, v := range versions {
			j.carts.NotePolled(v)
		}
	}
	return nil
}

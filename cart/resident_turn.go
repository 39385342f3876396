package cart

import (
	"context"
	"slices"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
)

// maxAuthors bounds how many requests wait for their turn at one cart.
const maxAuthors = 256

// inTurn calls author when nobody else makes the next state of the residence, or returns an error
// when that is not before ctx is done. r.mu is locked on the way in and out and when author is called,
// which may let it go: what commits and reads the cart does not wait for its author.
func (r *resident) inTurn(ctx context.Context, author func() error) error {
	if err := r.takeTurn(ctx); err != nil {
		return err
	}
	defer r.passTurn()
	return author()
}

func (r *resident) takeTurn(ctx context.Context) error {
	if r.phase != authoring {
		r.phase = authoring
		return nil
	}
	if len(r.authors) == maxAuthors {
		return rules.ErrBusy
	}
	turn := make(chan struct{})
	r.authors = append(r.authors, turn)
	r.mu.Unlock()
	r.service.scheduler.Wait(turn, ctx.Done(), nil)
	r.mu.Lock()
	if sched.Closed(turn) {
		return nil
	}
	i := slices.Index(r.authors, turn)
	r.authors = slices.Delete(r.authors, i, i+1)
	return rules.ErrBusy
}

func (r *resident) passTurn() {
	if len(r.authors) == 0 {
		r.phase = available
		return
	}
	close(r.authors[0])
	r.authors = slices.Delete(r.authors, 0, 1)
}

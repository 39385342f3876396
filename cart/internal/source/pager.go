package source

import (
	"context"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	// MaxVersionPage is the largest number of stored versions to read at once.
	MaxVersionPage = 4096
	maxPageShrinks = 8 // down to 1/256 of the largest size

	// fastPage is well below the database's statement timeout, so a page that took less time can be doubled.
	fastPage = 250 * time.Millisecond
)

// Pager reads stored versions in pages that the store can return in time. Each row may cost a random disk read, so
// a size that suits a warm cache can exceed the statement timeout with a cold one. The zero value is ready to use.
type Pager struct {
	shrinks atomic.Int32 // how often the largest page size is halved
}

// Limit returns the size of the next page.
func (p *Pager) Limit(maxRows int) int { return max(1, maxRows>>p.shrinks.Load()) }

// Adapt halves the size of later pages after an error, and doubles it after a fast, full page.
func (p *Pager) Adapt(err error, full bool, took time.Duration) {
	switch shrinks := p.shrinks.Load(); {
	case err != nil:
		p.shrinks.Store(min(shrinks+1, maxPageShrinks))
	case full && took < fastPage:
		p.shrinks.Store(max(shrinks-1, 0))
	}
}

// Read returns the next page of [store.Carts.Versions]. If the page is full, more versions may follow.
func (p *Pager) Read(ctx context.Context, s *Store, after, last rules.ID, maxRows int) (
	page []store.StoredVersion, full bool, err error,
) {
	limit, began := p.Limit(maxRows), s.env.Clock.Elapsed()
	page, err = s.Versions(ctx, after, last, limit)
	full = len(page) == limit
	p.Adapt(err, full, time.Duration(s.env.Clock.Elapsed()-began))
	if err != nil {
		return nil, false, err
	}
	return page, full, nil
}

package cart

import (
	"context"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	maxVersionPage = 4096 // rows
	maxPageShrinks = 8    // down to 1/256 of the largest size

	// fastPage is well below the database's statement timeout, so a page that took less time can be doubled.
	fastPage = 250 * time.Millisecond
)

// versionPager reads stored versions in pages that the store can return in time. Each row may cost a random disk read, so
// a size that suits a warm cache can exceed the statement timeout with a cold one. The zero value is ready to use.
type versionPager struct {
	shrinks atomic.Int32 // how often the largest page size is halved
}

// limit returns the size of the next page.
func (p *versionPager) limit(maxRows int) int { return max(1, maxRows>>p.shrinks.Load()) }

// adapt halves the size of later pages after an error, and doubles it after a fast, full page.
func (p *versionPager) adapt(err error, full bool, took time.Duration) {
	switch shrinks := p.shrinks.Load(); {
	case err != nil:
		p.shrinks.Store(min(shrinks+1, maxPageShrinks))
	case full && took < fastPage:
		p.shrinks.Store(max(shrinks-1, 0))
	}
}

// read returns the next page of [store.Store.Versions]. If the page is full, more versions may follow.
func (p *versionPager) read(ctx context.Context, s *Service, after, last rules.ID, maxRows int) (page []store.StoredVersion, full bool, err error) {
	limit, began := p.limit(maxRows), s.clock.Elapsed()
	page, err = s.store.Versions(ctx, after, last, limit)
	full = len(page) == limit
	p.adapt(err, full, time.Duration(s.clock.Elapsed()-began))
	if err != nil {
		return nil, false, err
	}
	return page, full, nil
}

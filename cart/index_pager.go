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

// read returns the next page of [Store.Versions]. If the page is full, more versions may follow. An error halves the size
// of later pages, and a fast, full page doubles it.
func (p *versionPager) read(ctx context.Context, s *Service, after, last rules.ID, maxRows int) (page []store.StoredVersion, full bool, err error) {
	shrinks, began := p.shrinks.Load(), s.clock.Elapsed()
	limit := maxRows >> shrinks
	page, err = s.store.Versions(ctx, after, last, limit)
	if err != nil {
		p.shrinks.Store(min(shrinks+1, maxPageShrinks))
		return nil, false, err
	}
	full = len(page) == limit
	if full && s.clock.Elapsed()-began < int64(fastPage) {
		p.shrinks.Store(max(shrinks-1, 0))
	}
	return page, full, nil
}

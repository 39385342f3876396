package pull

import (
	"sync/atomic"
	"time"
)

const (
	minPage   = 8
	firstPage = 128

	// A page grows only while its double would stay well within the default statement timeout of 2 s.
	fastPage = 500 * time.Millisecond
	slowPage = 1500 * time.Millisecond
)

// pager adapts the size of a page to the speed of the link and the databases. It is safe for concurrent use.
type pager struct {
	limit int
	next  atomic.Int64 // 0 before the first page
}

func (p *pager) size() int {
	if n := p.next.Load(); n > 0 {
		return int(n)
	}
	return firstPage
}

// adapt records the outcome of a page of the given size. A page that was not full says nothing about a larger one.
func (p *pager) adapt(size int, full bool, took time.Duration, err error) {
	switch {
	case err != nil, took > slowPage:
		p.next.Store(int64(max(size/2, minPage)))
	case full && took < fastPage:
		p.next.Store(int64(min(size*2, p.limit)))
	}
}

package node

import (
	"net/netip"
	"sync/atomic"
	"time"

	"cartd/internal/ops/status"
)

// sharingShownFor is how long status reports a shared address after it was last seen.
const sharingShownFor = time.Hour

// sharedAddress remembers the address whose limits many shoppers most recently seemed to share.
type sharedAddress struct {
	last atomic.Pointer[status.SharedAddress]
}

func (s *sharedAddress) record(address netip.Addr) {
	s.last.Store(&status.SharedAddress{Address: address.String(), Seen: time.Now()})
}

// status returns the address for doc, or nil if none was seen recently.
func (s *sharedAddress) status(doc *status.Document) *status.SharedAddress {
	last := s.last.Load()
	if last == nil || doc.Time.Sub(last.Seen) > sharingShownFor {
		return nil
	}
	return &status.SharedAddress{Address: last.Address, Seen: adjustToClock(doc, last.Seen)}
}

package postgres

import "time"

// responsiveFor is how long a successful inspection counts. It is a little longer than the interval between them.
const responsiveFor = 1250 * time.Millisecond

// Responsive implements [store.Monitored], with [Store.Inspect] as the check. It is false after the connections were
// discarded, because only a new one identifies the server.
func (s *Store) Responsive() bool {
	at := s.breaker.inspected.Load()
	return at != nil && time.Since(*at) < responsiveFor && s.Reachable() == nil && !s.noReaderConns()
}

func (s *Store) recordInspection(err error) {
	if err != nil {
		s.breaker.inspected.Store(nil)
		return
	}
	s.breaker.inspected.Store(new(time.Now()))
}

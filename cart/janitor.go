package cart

import (
	"time"
)

const (
	// tick is the janitor's: in idleTicks it goes through all shards and packs the carts that were not used
	// for as long, and it purges every purgeTicks.
	tick       = time.Second
	idleTicks  = 10
	purgeTicks = 3600
	// refusedTicks is how often what the store refuses is offered to it again.
	refusedTicks = 10
)

// janitor packs carts that are not in use, purges those that expired long ago, and has the store scrubbed.
func (s *Service) janitor() {
	const perTick = (shards + idleTicks - 1) / idleTicks
	if store, ok := s.store.(Scrubber); ok {
		s.background(func() { s.scrubbing(store) })
	}
	if store, ok := s.store.(Lister); ok {
		s.background(func() { s.reviewing(store) })
	}
	for {
		over, stop := s.scheduler.After(tick)
		s.scheduler.Wait(over, s.running.Done(), nil)
		stop()
		if s.running.Err() != nil {
			return
		}
		now := s.tick.Add(1)
		for i := range s.shards {
			s.shards[i].age(now)
		}
		s.reassure()
		s.renew()
		s.makeRoom() // carts grow where they are, and when they are unpacked
		s.packIdle(int(now%idleTicks)*perTick, perTick)
		if now%refusedTicks == 0 {
			s.committer.offerAgain()
		}
		if now%searchTicks == 0 {
			s.background(s.searchIncomplete)
		}
		if now%purgeTicks == 0 { // not at the start, when the clock may still have to be set
			s.background(s.purge)
		}
	}
}

package cart

import (
	"cmp"
	"context"
	"errors"

	"cartd/cart/internal/pull"
	"cartd/cart/internal/resident"
	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// PullStatus describes how far this region's database has caught up with that of a remote region.
type PullStatus = pull.Status

// PullStatus returns the status for each remote region, sorted by name. It is empty unless this node is the coordinator
// and the regions use their change logs.
func (s *Service) PullStatus() []PullStatus {
	if s.puller == nil {
		return nil
	}
	return s.puller.Status()
}

var errNoLog = errors.New("cart: the store has no change log")

// Answer responds to a request from the [Replicator] of a node in another region. It reads the store, so it may block.
func (s *Service) Answer(ctx context.Context, request []byte) ([]byte, error) {
	if s.env.Store.Log == nil {
		return nil, errNoLog
	}
	server := pull.Server{Store: loggedStore{s.env.Store.Store, s.env.Store.Log}, Purged: s.env.Clock.Moment().Purged, Logger: s.env.Log}
	response, err := server.Answer(ctx, request)
	if errors.Is(err, pull.ErrMalformed) {
		s.env.Peers.CountMalformed()
	}
	return response, err
}

// loggedStore combines the carts of a store with its change log.
type loggedStore struct {
	store.Carts
	store.ChangeLog
}

// newPuller returns nil unless this node is in a cluster and has a change log.
func (s *Service) newPuller() *pull.Puller {
	if !s.env.WritesLog() || !s.env.Mode.Clustered() {
		return nil
	}
	return pull.New(pull.Options{
		Regions: s.env.Peers,
		Store:   s.env.Store.Log,
		Tasks:   s.env.Tasks,
		Elapsed: s.env.Clock.Elapsed,
		Wall:    s.env.Clock.Wall,
		Logger:  s.env.Log,
		Rewinds: s.env.Rollbacks.Rewinds,
		Decode:  s.decodePulled,
		Save:    s.savePulled,
	})
}

// decodePulled decodes a pulled state that is to be joined into a stored cart with the vector has, or rejects it and returns nil.
// The memory budget does not apply, because the state does not stay in memory.
func (s *Service) decodePulled(encoded []byte, has crdt.VV) *crdt.State {
	state, err := crdt.DecodeState(encoded)
	if err != nil || has.Join(state.VV).Exceeds(crdt.MaxReplicas) {
		s.env.Peers.CountMalformed()
		return nil
	}
	if !s.env.Peers.Accepts(&crdt.Delta{State: *state}) {
		return nil
	}
	return state
}

var errDraining = errors.New("the node is saving its changes in order to stop")

// savePulled commits pulled states without loading their carts. The owners learn of them from the change log.
func (s *Service) savePulled(ctx context.Context, changes []store.Change) (rejected map[rules.ID]error, _ error) {
	if s.draining.Load() > 0 {
		return nil, errDraining
	}
	stalled := s.committer.Stalled()
	if err := s.committer.Unavailable(); err != nil {
		return nil, err
	}
	batch := &pulledBatch{table: s.table, left: len(changes), done: make(chan struct{})}
	for _, c := range changes {
		s.committer.Enqueue(&pulledCart{batch, c})
	}
	s.env.Scheduler.Wait(batch.done, stalled, ctx.Done())
	if !sched.Closed(batch.done) {
		return nil, cmp.Or(ctx.Err(), s.committer.Unavailable(), store.ErrUnavailable)
	}
	s.repair.ReadSoon()
	return batch.rejected, nil
}

// pulledBatch collects the outcomes of the carts of one call to savePulled. Only the committer's goroutine writes to it.
type pulledBatch struct {
	table    *resident.Table
	left     int
	rejected map[rules.ID]error
	done     chan struct{} // closed when left reaches zero
}

// pulledCart is a [commit.Item] for a pulled state.
type pulledCart struct {
	batch  *pulledBatch
	change store.Change
}

func (p *pulledCart) CartID() rules.ID { return p.change.ID }

func (p *pulledCart) Take(batch []store.Change) []store.Change { return append(batch, p.change) }

func (p *pulledCart) Saved() {
	p.batch.table.RetainPulled(p.change.ID, p.change.State)
	p.finish()
}

func (p *pulledCart) finish() {
	p.batch.left--
	if p.batch.left == 0 {
		close(p.batch.done)
	}
}

// Rejected leaves retries to the puller. In quarantine, the cart would count as an unsaved write of this node.
func (p *pulledCart) Rejected(cause error) (quarantine bool) {
	if p.batch.rejected == nil {
		p.batch.rejected = make(map[rules.ID]error)
	}
	p.batch.rejected[p.change.ID] = cause
	p.finish()
	return false
}

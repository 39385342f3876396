package pull

import (
	"context"
	"log/slog"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Reader is the part of a store from which carts are compared. See [store.Store] and [store.ChangeLog].
type Reader interface {
	Changes(ctx context.Context, after store.LogPosition, limit int) (store.LogPage, error)
	Versions(ctx context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error)
	VersionsOf(ctx context.Context, ids []rules.ID) ([]store.StoredVersion, error)
	States(ctx context.Context, ids []rules.ID, maxBytes int) ([]*crdt.State, error)
}

// Server responds to the requests of remote regions' pullers. It keeps no state, so any node can serve any request.
type Server struct {
	Store  Reader
	Purged func(*crdt.State) bool
	Logger *slog.Logger
}

// Answer returns the response to a request.
func (s Server) Answer(ctx context.Context, encoded []byte) ([]byte, error) {
	q, err := decodeRequest(encoded)
	if err != nil {
		return nil, err
	}
	switch q := q.(type) {
	case changesRequest:
		return s.changes(ctx, q)
	case versionsRequest:
		return s.versions(ctx, q)
	default:
		return s.states(ctx, q.(statesRequest))
	}
}

// changes responds with the carts' current versions instead of the logged ones. The log does not say which of a cart's
// entries is the newest, so a requester that matches one of them could still be behind.
func (s Server) changes(ctx context.Context, q changesRequest) ([]byte, error) {
	page, err := s.Store.Changes(ctx, q.after, q.limit)
	if err != nil {
		return nil, err
	}
	idle := len(page.Changes) == 0 && !page.More && !page.Gap && !page.Rewound
	if idle {
		page.Next = q.after // spares an idle requester the write of its bookmark
	}
	ids := idsOf(page.Changes)
	slices.SortFunc(ids, compareIDs)
	page.Changes = nil
	for some := range slices.Chunk(slices.Compact(ids), q.limit) { // one large commit can exceed the limit
		versions, err := s.Store.VersionsOf(ctx, some)
		if err != nil {
			return nil, err
		}
		page.Changes = append(page.Changes, versions...)
	}
	return encodeChanges(page), nil
}

func (s Server) versions(ctx context.Context, q versionsRequest) ([]byte, error) {
	versions, err := s.Store.Versions(ctx, q.after, q.last, q.limit)
	if err != nil {
		return nil, err
	}
	return encodeVersions(versions), nil
}

func (s Server) states(ctx context.Context, q statesRequest) ([]byte, error) {
	ids := make([]rules.ID, len(q.carts))
	for i, c := range q.carts {
		ids[i] = c.id
	}
	states, err := s.Store.States(ctx, ids, q.maxBytes)
	if err != nil {
		return nil, err
	}
	const framing = 5 // the largest header of a byte string or an array
	room := maxResponseBytes - len(header(kindStates)) - framing*(1+len(states))
	encoded := make([][]byte, 0, len(states))
	for i, state := range states {
		has, err := q.carts[i].decode()
		if err != nil {
			return nil, err
		}
		var b []byte
		if state != nil {
			missing := state.Erased || !has.Descends(state.VV)
			if missing && !s.Purged(state) {
				b = crdt.AppendState(nil, state)
			}
		}
		if len(b) > room {
			if i > 0 {
				break
			}
			s.Logger.Error("a cart is too large to send to another region; skipping it", "cart", ids[i].String(), "bytes", len(b))
			b = nil
		}
		encoded, room = append(encoded, b), room-len(b)
	}
	return encodeStates(encoded), nil
}

package replication

import (
	"slices"
	"testing"
	"time"

	"cartd/internal/base/slots"
)

// claimScene is a region of eight nodes whose claims have settled, with the roles of the nodes for one cart.
type claimScene struct {
	*testCluster
	id                       [16]byte
	asker, coOwner, stranger *testNode
}

func newClaimScene(t *testing.T) claimScene {
	s := connected(t, 8)
	s.run(3 * claimReviewEvery)
	id := cartID(1)
	owners := s.owners(id)
	return claimScene{s, id, s.nodes[owners[0]], s.nodes[owners[1]], s.nonOwner(id)}
}

// fetch returns the peers that a fetch asks, and the number of copies that it finds.
func (s claimScene) fetch() (asked []uint64, copies int) {
	s.settle()
	s.asker.FetchFromHolders(s.id, func(payloads [][]byte, _ bool) { copies = len(payloads) })
	asked = slices.Clone(s.asker.fetches[0].waiting)
	s.run(2 * fetchWait)
	return asked, copies
}

func (s claimScene) setOwnersReject(reject bool) {
	for _, i := range s.owners(s.id) {
		s.nodes[i].carts.reject = func([16]byte) bool { return reject }
	}
}

func TestWhomAFetchAsks(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(claimScene)
		want    int
	}{
		"healthy":               {func(claimScene) {}, 2},
		"a non-owner's write":   {func(s claimScene) { s.stranger.change(s.id) }, 2},
		"no database":           {func(s claimScene) { s.asker.SetLogReadable(false) }, 7},
		"peer without database": {func(s claimScene) { s.stranger.SetLogReadable(false) }, 3},
		"lost owner":            {func(s claimScene) { s.kill(s.coOwner) }, 6},
		"new link": {func(s claimScene) {
			s.down(s.asker, s.stranger, "reset")
			s.connect()
		}, 3},
		"silent peer": {func(s claimScene) {
			s.intercept = func(from, _ *testNode, frame []byte) [][]byte {
				if from == s.stranger {
					return nil
				}
				return [][]byte{frame}
			}
			s.run(claimValidFor + time.Millisecond)
		}, 3},
		"peer with another view": {func(s claimScene) {
			var members []Member
			for _, a := range s.nodes {
				members = append(members, a.self)
				members[len(members)-1].State = Joining
			}
			s.stranger.SetMembers(members)
		}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			s := newClaimScene(t)
			c.prepare(s)
			asked, _ := s.fetch()
			expect(t, "peers asked", len(asked), c.want)
		})
	}
}

func TestFetchFindsCartThatOnlyNonOwnersHold(t *testing.T) {
	s := newClaimScene(t)
	s.setOwnersReject(true)
	s.stranger.change(s.id)
	s.stranger.Spread(s.id, s.stranger.carts.carts[s.id].encode(), nil)
	_, copies := s.fetch()
	expect(t, "copies at first", copies, 2)

	s.run(3 * claimReviewEvery)
	_, copies = s.fetch()
	expect(t, "copies after the claims have narrowed", copies, 2)

	s.setOwnersReject(false)
	s.run(4 * claimReviewEvery)
	asked, copies := s.fetch()
	expect(t, "copies after the handover", copies, 2)
	expect(t, "peers asked after the handover", len(asked), 2)
}

func TestClaimSurvivesOverflow(t *testing.T) {
	s := newClaimScene(t)
	s.stranger.claimSlotLocked(slots.Of(s.id))
	s.stranger.ensureCapacityLocked(s.stranger.peerLocked(s.asker.start), defaultMaxOutbox)
	s.run(20 * time.Millisecond)
	asked, _ := s.fetch()
	expect(t, "the claimant is asked", slices.Contains(asked, s.stranger.start), true)
}

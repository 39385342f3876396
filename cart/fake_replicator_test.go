package cart

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/base/lookup"
)

// fakeReplicator records everything that a Service sends. The test sets the cluster's condition and supplies the
// acknowledgements.
type fakeReplicator struct {
	NoPeers

	mu           sync.Mutex
	peers        int
	handedOver   atomic.Bool
	skew         func() (time.Duration, bool) // implements ClockSkew; nil means no skew
	rank         int
	home         int    // the result of Home
	dead         uint64 // the start id of a dead peer
	sent         []sent
	spread       []sent // payloads for non-owners
	marks        [][]byte
	sentRemote   []remoteSend
	remoteNodes  int // the number of reachable nodes in remote regions
	fetch        func(id rules.ID) (payloads [][]byte, complete bool)
	remoteStates [][]byte      // the remote regions' response to a fetch that includes them
	replicated   chan struct{} // receives a value for each call to Replicate
}

type remoteSend struct {
	sent
	durable bool
}

type sent struct {
	id    rules.ID
	delta []byte
	held  func(holder uint64)
}

func newFakeReplicator() *fakeReplicator {
	return &fakeReplicator{peers: 2, home: -1, replicated: make(chan struct{}, 1000)}
}

func (f *fakeReplicator) Replicate(id [16]byte, delta []byte, held func(uint64)) {
	f.mu.Lock()
	f.sent = append(f.sent, sent{id, delta, held})
	f.mu.Unlock()
	f.replicated <- struct{}{}
}

func (f *fakeReplicator) Spread(id [16]byte, delta []byte, held func(uint64)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.spread = append(f.spread, sent{id, delta, held})
}

// spreads returns the payloads passed to Spread so far.
func (f *fakeReplicator) spreads() []sent {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.spread)
}

func (f *fakeReplicator) Mark(_ [16]byte, encoded []byte) {
	mustBeWatermark(encoded)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.marks = append(f.marks, encoded)
}

func (f *fakeReplicator) Cross(id [16]byte, delta []byte, durable bool, held func(uint64)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sentRemote = append(f.sentRemote, remoteSend{sent{id, delta, held}, durable})
}

func (f *fakeReplicator) Abroad() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.remoteNodes
}

func (f *fakeReplicator) setRemoteNodes(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.remoteNodes = n
}

func (f *fakeReplicator) ClockSkew() (time.Duration, bool) {
	if f.skew == nil {
		return 0, false
	}
	return f.skew()
}

func (f *fakeReplicator) Peers() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.peers
}

func (f *fakeReplicator) setPeers(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.peers = n
}

func (f *fakeReplicator) HandedOver() bool { return f.handedOver.Load() }
func (f *fakeReplicator) Home() int        { return f.home }

func (f *fakeReplicator) setDead(holder uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dead = holder
}

func (f *fakeReplicator) Alive(holder uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return holder != f.dead
}

// CaughtUp is false without a peer, which may have writes that this node lacks.
func (f *fakeReplicator) CaughtUp() bool { return f.Peers() > 0 }

// UsesLog is false, so the Service indexes its store.
func (*fakeReplicator) UsesLog() bool { return false }

func (f *fakeReplicator) Rank([16]byte) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.rank
}

func (f *fakeReplicator) Fetch(id [16]byte, lacking bool, answer func([][]byte, bool)) {
	f.mu.Lock()
	fetch := f.fetch
	f.mu.Unlock()
	var payloads [][]byte
	complete := true
	if fetch != nil {
		payloads, complete = fetch(id)
	}
	if lacking {
		payloads = append(payloads, f.remoteStates...)
	}
	go answer(payloads, complete)
}

func (f *fakeReplicator) FetchFromHolders(id [16]byte, answer func([][]byte, bool)) {
	const lacking = false
	f.Fetch(id, lacking, answer)
}

func (f *fakeReplicator) AskPeers(id [16]byte, _ lookup.Reach, done func(lookup.Result)) {
	f.FetchFromHolders(id, asResult(done))
}

// asResult adapts the callback of AskPeers to a fetch.
func asResult(done func(lookup.Result)) func([][]byte, bool) {
	return func(payloads [][]byte, complete bool) {
		done(lookup.Result{Payloads: payloads, Unavailable: !complete})
	}
}

// acknowledge makes a peer acknowledge the i-th replicated payload.
func (f *fakeReplicator) acknowledge(i int) {
	f.mu.Lock()
	held := f.sent[i].held
	f.mu.Unlock()
	held(1)
}

// takeRemoteSends returns the payloads sent to remote regions since the last call.
func (f *fakeReplicator) takeRemoteSends() []remoteSend {
	f.mu.Lock()
	defer f.mu.Unlock()
	taken := f.sentRemote
	f.sentRemote = nil
	return taken
}

// promptPeers acknowledge every delta immediately.
type promptPeers struct {
	*fakeReplicator
	keeping sync.Mutex // serializes the test's calls to Keep
}

func (*promptPeers) Replicate(_ [16]byte, _ []byte, held func(uint64)) { go held(1) }
func (*promptPeers) Mark([16]byte, []byte)                             {}

// serveFetch makes the peers answer fetches of one cart with state, and of other carts with nothing.
func (f *fakeReplicator) serveFetch(of rules.ID, state *crdt.State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fetch = func(id rules.ID) ([][]byte, bool) {
		if id != of {
			return nil, true
		}
		return [][]byte{whole(state)}, true
	}
}

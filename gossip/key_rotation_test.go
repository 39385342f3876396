package gossip

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/base/retry"
	"cartd/internal/testutil"
)

// traffic is a background load that makes nodes add words to one cart.
type traffic struct {
	stop  func() // stops the load and waits for it
	words atomic.Int64
	held  atomic.Int64 // acknowledgements from peers
}

func startTraffic(t testing.TB, nodes ...testNode) *traffic {
	tr := new(traffic)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	tr.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(tr.stop)
	for i, n := range nodes {
		running.Go(func() {
			for j := 0; retry.Sleep(ctx, time.Millisecond); j++ {
				payload := fmt.Appendf(nil, "%d-%d\n", i, j)
				n.words.add(cartID(1), payload)
				tr.words.Add(1)
				n.core.Replicate(cartID(1), payload, func(uint64) { tr.held.Add(1) })
			}
		})
	}
	return tr
}

// alwaysLinked fails the test if any node has fewer than the given number of peers before stop is called.
func alwaysLinked(t testing.TB, peers int, nodes ...testNode) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for retry.Sleep(ctx, 20*time.Microsecond) {
			for _, n := range nodes {
				if got := n.core.Peers(); got < peers {
					t.Errorf("%s has %d peers", n.addr(), got)
				}
			}
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// setKeys sets the keyring on each node in turn, and waits until all nodes have announced it and are linked.
func setKeys(t testing.TB, keys Keyring, nodes ...testNode) {
	t.Helper()
	for _, n := range nodes {
		if err := n.SetKeys(keys); err != nil {
			t.Fatal(err)
		}
	}
	await(t, "all nodes know the new keys", func() bool {
		return !slices.ContainsFunc(nodes, func(n testNode) bool {
			self, others := n.members.all()
			return slices.ContainsFunc(append(others, self), func(m replication.Member) bool { return !slices.Equal(m.Keys, keys.Fingerprints()) })
		})
	})
	await(t, "all are linked", func() bool { return linked(nodes...) })
}

// TestRotation rotates a key under load. The nodes must stay linked, each word must reach every node directly from its
// author, and nothing may be rejected. Afterward the old key must be useless.
func TestRotation(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	a := start(t, Options{})
	b := start(t, Options{Join: []string{a.addr()}})
	c := start(t, Options{Join: []string{a.addr()}})
	nodes := []testNode{a, b, c}
	await(t, "three nodes", func() bool { return linked(nodes...) })
	tr := startTraffic(t, nodes...)
	more := func() {
		t.Helper()
		before := tr.held.Load()
		await(t, "more words are acknowledged", func() bool { return tr.held.Load() > before+100 })
	}
	more()

	stop := alwaysLinked(t, 2, nodes...)
	fresh := GenerateKey()
	proven := func(key Key) {
		t.Helper()
		await(t, "all links use key "+key.Fingerprint().String(), func() bool {
			return !slices.ContainsFunc(nodes, func(n testNode) bool {
				connections := n.Status().Connections
				return len(connections) != 2 || slices.ContainsFunc(connections, func(c ConnectionStatus) bool {
					return !c.Up || c.Key != key.Fingerprint().String()
				})
			})
		})
	}
	setKeys(t, ring(testKey, fresh), nodes...)
	proven(testKey)
	more()
	setKeys(t, ring(fresh, testKey), nodes...)
	proven(fresh)
	more()
	links := a.links.all()
	setKeys(t, ring(fresh), nodes...)
	for peer, l := range a.links.all() {
		if links[peer] != l {
			t.Error("removing the old key closed a link that did not use it")
		}
	}
	more()
	stop()

	tr.stop()
	await(t, "every word is held by both peers", func() bool { return tr.held.Load() == 2*tr.words.Load() })
	for _, n := range nodes {
		if got := strings.Count(string(n.words.all(cartID(1))), "\n"); int64(got) != tr.words.Load() {
			t.Errorf("%s has %d words, want %d", n.addr(), got, tr.words.Load())
		}
		for why, count := range n.Status().Refused {
			if count != 0 {
				t.Errorf("got %d rejections for %s, want 0", count, why)
			}
		}
	}
	t.Logf("%d words", tr.words.Load())

	former := start(t, Options{Join: []string{a.addr()}, Keys: ring(testKey)})
	await(t, "the old key is rejected at the gossip port", func() bool { return a.Status().Refused[string(gossipKey)] > 0 })
	conn, err := net.Dial("tcp", a.Status().Self.LinkAddr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	newCaller(t, testKey, 1).greet(conn)
	await(t, "the old key is rejected at the link port", func() bool { return a.Status().Refused[string(linkCertificate)] > 0 })
	if !linked(nodes...) || !linked(former) {
		t.Error("a node with the removed key joined the cluster")
	}
}

// Removing a key immediately closes the links of peers that authenticated with it, and keeps those peers out. Other
// links stay up.
func TestRemovedKeyEndsItsLinks(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	fresh := GenerateKey()
	a := start(t, Options{Keys: ring(fresh, testKey), Member: replication.Member{Start: 1 << 63}})
	b := start(t, Options{Keys: ring(fresh, testKey), Join: []string{a.addr()}})
	late := start(t, Options{Keys: ring(testKey, fresh), Member: replication.Member{Start: 7}, Join: []string{a.addr()}})
	await(t, "three nodes", func() bool { return linked(a, b, late) })
	with := func(n testNode) *link { return a.links.all()[n.Status().Self.Start] }
	kept, lost := with(b), with(late)
	if kept.peerKey != fresh.Fingerprint() || lost.peerKey != testKey.Fingerprint() {
		t.Fatalf("the peers authenticated with %v and %v, want the new and the old key", kept.peerKey, lost.peerKey)
	}
	if err := a.SetKeys(ring(fresh)); err != nil {
		t.Fatal(err)
	}
	select {
	case <-lost.done:
		if !errors.Is(lost.closeErr, errKeyRemoved) {
			t.Errorf("link closed with %v, want errKeyRemoved", lost.closeErr)
		}
	case <-time.After(waitTimeout):
		t.Error("the link that uses the removed key is still up")
	}
	await(t, "the node with the removed key is rejected", func() bool {
		rejected := a.Status().Refused
		return rejected[string(linkCertificate)] > 0 && rejected[string(gossipKey)] > 0
	})
	if with(late) != nil || with(b) != kept {
		t.Error("want no link to the node with the removed key, and the original link to the other")
	}
	if err := late.SetKeys(ring(fresh)); err != nil {
		t.Fatal(err)
	}
	await(t, "the late node links with the new key", func() bool { return with(late) != nil && with(late).peerKey == fresh.Fingerprint() })
}

// Switching to a key that the peer does not have yet keeps the existing link up until the peer gets the key.
func TestKeyUsedTooEarly(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	fresh := GenerateKey()
	a := start(t, Options{Keys: ring(testKey, fresh), Member: replication.Member{Start: 7}}) // the dialing side
	b := start(t, Options{Member: replication.Member{Start: 1 << 63}, Join: []string{a.addr()}})
	await(t, "two nodes", func() bool { return linked(a, b) })
	with := func() *link { return a.links.all()[b.Status().Self.Start] }
	before := with()
	stop := alwaysLinked(t, 1, a, b)
	if err := a.SetKeys(ring(fresh, testKey)); err != nil {
		t.Fatal(err)
	}
	await(t, "the new key is rejected", func() bool {
		return a.Status().Refused[string(linkCertificate)] > 0 && b.Status().Refused[string(gossipKey)] > 0
	})
	if with() != before {
		t.Error("the link was replaced before the peer had the key")
	}
	a.put(cartID(1), "on the old link")
	await(t, "the change arrives", func() bool { return b.has(cartID(1), "on the old link") })
	if err := b.SetKeys(ring(testKey, fresh)); err != nil {
		t.Fatal(err)
	}
	await(t, "a new link with the new key", func() bool {
		l := with()
		return l != nil && l != before && l.localKey == fresh.Fingerprint()
	})
	stop()
}

// A handshake does not produce a link if its key is removed before the hello.
func TestKeyRemovedDuringHandshake(t *testing.T) {
	fresh := GenerateKey()
	a := start(t, Options{Keys: ring(fresh, testKey), Member: replication.Member{Start: 1 << 63}})
	conn, err := net.Dial("tcp", a.Status().Self.LinkAddr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	c := newCaller(t, testKey, 7)
	tls := c.insecureClient(conn)
	if err := tls.Handshake(); err != nil {
		t.Fatal(err)
	}
	if err := a.SetKeys(ring(fresh)); err != nil {
		t.Fatal(err)
	}
	_, _ = exchangeHello(tls, c.hello)
	readUntilClosed(tls)
	if a.core.Peers() != 0 {
		t.Error("got a link that uses the removed key")
	}
}

func TestSetKeysRejectsEmptyKeyring(t *testing.T) {
	a := start(t, Options{})
	if err := a.SetKeys(Keyring{}); !errors.Is(err, errNoKey) {
		t.Errorf("%v", err)
	}
	if got := a.Status().Self.Keys; !slices.Equal(got, ring(testKey).Fingerprints()) {
		t.Errorf("%v", got)
	}
}

// Every word is delivered while the nodes alternate between two keys and add and remove others.
func TestKeysChangeUnderTraffic(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	seed := testutil.Seed(t)
	used, idle := append(keysOf(1), testKey), keysOf(MaxKeys-2)
	a := start(t, Options{Keys: ring(used...)})
	b := start(t, Options{Keys: ring(used...), Join: []string{a.addr()}})
	await(t, "two nodes", func() bool { return linked(a, b) })
	tr := startTraffic(t, a, b)
	var changing sync.WaitGroup
	for i, n := range []testNode{a, b} {
		r := rand.New(rand.NewPCG(seed, uint64(i)))
		changing.Go(func() {
			for range 10 {
				first := r.IntN(2)
				others := append(slices.Clone(idle), used[1-first])
				r.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
				others = slices.DeleteFunc(others, func(k Key) bool { return slices.Contains(idle, k) && r.IntN(2) == 0 })
				if err := n.SetKeys(ring(append([]Key{used[first]}, others...)...)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	changing.Wait()
	await(t, "the link", func() bool { return linked(a, b) })
	tr.stop()
	await(t, "every word is held by the peer", func() bool { return tr.held.Load() == tr.words.Load() })
	if !slices.Equal(a.words.all(cartID(1)), b.words.all(cartID(1))) {
		t.Error("the nodes' carts differ")
	}
	for _, why := range []reason{gossipKey, linkCertificate} {
		if n := a.Status().Refused[string(why)] + b.Status().Refused[string(why)]; n != 0 {
			t.Errorf("got %d rejections for %s, want 0", n, why)
		}
	}
}

// memberlist reads the slice from GetKeys without a lock, so changing the ring must not modify that slice. The key in
// use must always come first.
func TestKeysCanBeReadDuringChange(t *testing.T) {
	k := keysOf(MaxKeys)
	m, err := newMembers(Options{Keys: ring(k...)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	first := k[0].derive(gossipUse)
	ctx, cancel := context.WithCancel(t.Context())
	var reading sync.WaitGroup
	reading.Go(func() {
		for ctx.Err() == nil {
			secrets := m.ring.GetKeys()
			if !slices.Equal(secrets[0], first) {
				t.Error("the first key changed")
			}
			for _, secret := range secrets {
				if len(secret) != len(first) {
					t.Error("got a key of the wrong length")
				}
			}
		}
	})
	for range 200 {
		for _, keys := range []Keyring{ring(k[0], k[2], k[3]), ring(k[0]), ring(k...)} {
			if err := errors.Join(m.addKeys(keys), m.setKeys(keys)); err != nil {
				t.Fatal(err)
			}
			got := m.ring.GetKeys()
			if len(got) != len(keys.keys) {
				t.Fatalf("got %d keys, want %d", len(got), len(keys.keys))
			}
		}
	}
	cancel()
	reading.Wait()
}

package replication

import (
	"testing"
	"time"

	"cartd/internal/base/lookup"
)

// scriptedResponder is an eventCarts whose Look has a fixed reply.
type scriptedResponder struct {
	*eventCarts
	reply  lookup.Reply
	silent bool
}

func (r *scriptedResponder) Look(_ [16]byte, _ bool, reply func(lookup.Reply)) {
	if !r.silent {
		reply(r.reply)
	}
}

// respondWith makes the nodes answer every request that wants a verdict with reply.
func respondWith(reply lookup.Reply, nodes ...*testNode) (responders []*scriptedResponder) {
	for _, a := range nodes {
		r := &scriptedResponder{eventCarts: a.carts, reply: reply}
		a.o.Carts = r
		responders = append(responders, r)
	}
	return responders
}

// askRegion returns the result of asking the only remote region for a cart.
func askRegion(t *testing.T, s *testCluster, a *testNode, id [16]byte) lookup.Result {
	t.Helper()
	var results []lookup.Result
	asked := a.AskRegions(id, func(r lookup.Result) { results = append(results, r) })
	s.run(searchWait + 20*time.Millisecond)
	if asked != 1 || len(results) != 1 {
		t.Fatalf("asked %d regions and got %d results, want one", asked, len(results))
	}
	return results[0]
}

// askOwners returns the result of asking the peers to read a cart from the shared store.
func askOwners(s *testCluster, a *testNode, id [16]byte) (result lookup.Result) {
	a.AskPeers(id, lookup.OwnersStores, func(r lookup.Result) { result = r })
	s.run(fetchWaitStores + 20*time.Millisecond)
	return result
}

func TestVerdictsCrossTheWire(t *testing.T) {
	payload := vector{1: 1}.encode()
	for name, test := range map[string]struct {
		reply lookup.Reply
		want  lookup.Result
	}{
		"found":             {lookup.Reply{Verdict: lookup.Found, Payload: payload}, lookup.Result{Payloads: [][]byte{payload}}},
		"absent":            {lookup.Reply{Verdict: lookup.Absent}, lookup.Result{Absent: true}},
		"not found":         {lookup.Reply{Verdict: lookup.NotFound}, lookup.Result{}},
		"no store":          {lookup.Reply{Verdict: lookup.NoStore}, lookup.Result{}},
		"unavailable":       {lookup.Reply{Verdict: lookup.Unavailable}, lookup.Result{Unavailable: true}},
		"absent so far":     {lookup.Reply{Verdict: lookup.AbsentSoFar}, lookup.Result{Absent: true, Behind: true}},
		"a later release's": {lookup.Reply{Verdict: 7}, lookup.Result{Unavailable: true}},
	} {
		t.Run(name, func(t *testing.T) {
			s := connectedRegions(t, 2, "eu us")
			respondWith(test.reply, s.nodes...)
			expect(t, "from a region", askRegion(t, s, s.nodes[0], cartID(1)), test.want)
			expect(t, "from a peer", askOwners(s, s.nodes[0], cartID(1)), test.want)
		})
	}
}

// The bits are part of the wire format.
func TestVerdictOf(t *testing.T) {
	const request = 12345
	for _, test := range []struct {
		n, m uint64
		want lookup.Verdict
	}{
		{request, 0, lookup.NotFound},
		{request, 1, lookup.Found},
		{request | 1<<62, 0, lookup.NotFound}, // the number has come back unchanged
		{request | 1<<62, 1, lookup.Found},
		{request | 1<<59, 1, lookup.Found},
		{request | 1<<59, 0, lookup.Unavailable}, // found, but without a payload
		{request | 2<<59, 0, lookup.Absent},
		{request | 3<<59, 0, lookup.NotFound},
		{request | 4<<59, 0, lookup.NoStore},
		{request | 5<<59, 0, lookup.Unavailable},
		{request | 6<<59, 0, lookup.AbsentSoFar},
	} {
		if got := verdictOf(&item{kind: kindFetched, n: test.n, m: test.m}); got != test.want {
			t.Errorf("n %#x, m %d: got verdict %d, want %d", test.n, test.m, got, test.want)
		}
	}
}

func TestTimeoutIsNotAVerdict(t *testing.T) {
	s := connectedRegions(t, 2, "eu us")
	for _, r := range respondWith(lookup.Reply{Verdict: lookup.Absent}, s.nodes...) {
		r.silent = true
	}
	expect(t, "from a region", askRegion(t, s, s.nodes[0], cartID(1)), lookup.Result{Silent: 1})
	expect(t, "from a peer", askOwners(s, s.nodes[0], cartID(1)), lookup.Result{Silent: 1})
}

func TestRegionThatIsBeingFilledIsNotDefinite(t *testing.T) {
	s := filling(t)
	eu := s.in("eu")[0]
	respondWith(lookup.Reply{Verdict: lookup.Absent}, s.in("ap")...)
	expect(t, "while it is being filled", askRegion(t, s, eu, cartID(2)), lookup.Result{})
	expect(t, "among its own nodes", askOwners(s, s.in("ap")[0], cartID(2)), lookup.Result{Filling: true})

	s.stallEU(false)
	s.run(5 * time.Second)
	expect(t, "afterward", askRegion(t, s, eu, cartID(2)), lookup.Result{Absent: true})
}

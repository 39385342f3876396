package cart

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

type headerRendering string

func (headerRendering) Size() int { return 0 }

// The format of a context follows the cluster's wire version, even if the cart is unchanged and its rendering is
// cached.
func TestContextUsesCheckpointsOnceAllNodesSupportThem(t *testing.T) {
	var wire atomic.Uint64
	c := startWithCart(t, Options{Wire: wire.Load}, agedCart(t, 100))
	for _, known := range []uint64{1, rules.WireCheckpoints, 1} {
		wire.Store(known)
		rendering, err := c.s.Render(t.Context(), c.id, c.access(), nil, func(_ rules.ID, s *crdt.State) Rendering { return headerRendering(c.s.AppendContext(nil, viewOf(s))) })
		if header := fmt.Sprint(rendering); err != nil || header == "" || rules.NamesCheckpoints(header) != (known == rules.WireCheckpoints) {
			t.Errorf("wire version %d: got the wrong context format %q, %v", known, header, err)
		}
	}
}

// agedCart returns a cart that was written in the given number of loads, each under a new replica id.
func agedCart(t *testing.T, loads int) *crdt.State {
	s := author{t, 1, time.Now()}.create(rules.Token{})
	for range loads {
		a := author{t, newReplicaID(), time.Now()}
		e := a.editor()
		e.ContextSize = rules.DefaultContextSize
		s = a.must(e.Apply(t.Context(), s, rules.Request{Steps: []rules.Step{{Command: setN("A", 1)}}}))
	}
	return s
}

func TestOldCartTakesLittleMemory(t *testing.T) {
	if more := sizeOfState(agedCart(t, 2001)) - sizeOfState(agedCart(t, 1)); more > 64<<10 {
		t.Errorf("the cart grew by %d bytes in 2,000 loads, want at most 64 KiB", more)
	}
}

package checker

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"cartd/internal/testutil/fakecart"
)

// fakeRegion is a fake cart server with several nodes.
type fakeRegion struct {
	fakecart.Server
	nodes []*fakecart.Node
}

func newFakeRegion(t testing.TB, nodes int) *fakeRegion {
	f := new(fakeRegion)
	f.nodes = f.Start(t, nodes)
	return f
}

// options returns the options for a short, busy run against f.
func (f *fakeRegion) options(seed uint64) Options {
	o := Options{Carts: 12, Clients: 6, CartWrites: 80, Seed: seed}
	for i, n := range f.nodes {
		o.Nodes = append(o.Nodes, Node{Name: fmt.Sprint("node-", i), API: func() string { return n.URL }})
	}
	return o
}

// setFaults plants faults in all requests, including those that create carts. A nil plan removes the faults.
func (f *fakeRegion) setFaults(plan func(int64) fakecart.Fault) {
	f.Lock()
	defer f.Unlock()
	f.Fault, f.CreateFault = plan, plan
}

// randomFaults makes one request in eight fail, in a random way.
func randomFaults(seed uint64) func(int64) fakecart.Fault {
	random := rand.New(rand.NewPCG(seed, 0))
	faults := []fakecart.Fault{{}, {Drop: true}, {DropResponse: true}, {NotDurable: true}, {Reject: true}, {Late: true}}
	return func(int64) fakecart.Fault { return faults[max(0, random.IntN(40)-34)] }
}

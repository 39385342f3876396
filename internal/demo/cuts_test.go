package demo

import (
	"errors"
	"fmt"
	"net/netip"
	"testing"

	"cartd/internal/demo/network"
)

// TestCuts checks which regions count as cut off and which are isolated, as regions and single links are cut and
// restored.
func TestCuts(t *testing.T) {
	c := &Cluster{options: Options{Regions: Regions[:3]}, network: network.New(1), pulse: newPulse(), cuts: cuts{byRegion: make(map[string][]Cut)}}
	defer c.network.Close()
	for _, r := range c.options.Regions {
		c.nodes = append(c.nodes, newMachine(r.Name, 1, netip.Addr{}))
	}
	expect := func(err error, want string) {
		t.Helper()
		var off []string
		for _, r := range c.options.Regions {
			if c.cuts.has(r.Name) {
				off = append(off, r.Name)
			}
		}
		if got := fmt.Sprint(off, c.isolated()); err != nil || got != want {
			t.Errorf("%s, %v; want %s", got, err, want)
		}
	}
	expect(c.cutOff("eu", true), "[eu] [eu]")
	expect(c.cutOff("us", true), "[eu us] [eu us ap]")
	expect(c.cutOff("eu", false), "[us] [us]")
	expect(c.changeLinks([]linkChange{{From: "us", To: "ap", Cut: new(false)}}), "[] []")
	expect(c.changeLinks([]linkChange{{From: "us", To: "ap", Cut: new(true)}}), "[us] [us]")
	c.heal()
	expect(nil, "[] []")
	if err := c.cutOff("eu-1", true); !errors.Is(err, errUnknownName) {
		t.Errorf("cutting off a node name: got %v, want errUnknownName", err)
	}
}

package api

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/cart"
	"cartd/gossip/replication"
)

// behindRegions is the replicator of a node without peers, which lacks the carts of some regions.
type behindRegions struct {
	*replication.Core
	names []string
}

func (b behindRegions) RegionsBehind() []string { return b.names }

func TestGuestRequestsNameUnsearchedRegions(t *testing.T) {
	longest := strings.Repeat("r", 64)
	for name, test := range map[string]struct{ regions, want []string }{
		"none":      {nil, nil},
		"two":       {[]string{"asia_1.b", "us-east"}, []string{"asia_1.b, us-east"}},
		"odd names": {[]string{"a, b\r\nX: <ü>"}, []string{"a%2C%20b%0D%0AX:%20%3C%C3%BC%3E"}},
		"too many":  {slices.Repeat([]string{longest}, 63), []string{strings.Repeat(longest+", ", 6) + "..."}},
	} {
		t.Run(name, func(t *testing.T) {
			core := replication.NewCore(replication.CoreOptions{
				Replicas: 3, Now: time.Now, Spawn: func(uint64, func(context.Context)) {},
			})
			s := open(t, dev, shareStore, func(_ *Options, o *cart.Options) {
				o.Replicator = behindRegions{core, test.regions}
			})
			list := s.do("GET", cartsRoute+"?email=zoe@shop.example", "").want(200)
			export := s.do("GET", zoe, "").want(200)
			erasure := s.do("DELETE", zoe, "").want(204)
			erasure.wantErasure("nothing-found")
			for _, a := range []response{list, export, erasure} {
				if got := a.header.Values("Cart-Unsearched-Regions"); !slices.Equal(got, test.want) {
					t.Errorf("got %q with the status %d, want %q", got, a.status, test.want)
				}
			}
		})
	}
}

package api

import (
	"path"
	"slices"
	"strings"
	"testing"

	"cartd/cart"
)

// behindRegions is the replicator of a node without peers, which lacks the carts of some regions.
type behindRegions struct {
	cart.NoPeers
	names []string
}

func (b behindRegions) RegionsBehind() []string { return b.names }

// behind configures a node that lacks the carts of the regions.
func behind(regions ...string) func(*Options, *cart.Options) {
	return func(_ *Options, o *cart.Options) { o.Replicator = behindRegions{names: regions} }
}

func TestRequestsNameUnsearchedRegions(t *testing.T) {
	longest := strings.Repeat("r", 64)
	for name, test := range map[string]struct{ regions, want []string }{
		"none":      {nil, nil},
		"two":       {[]string{"asia_1.b", "us-east"}, []string{"asia_1.b, us-east"}},
		"odd names": {[]string{"a, b\r\nX: <ü>"}, []string{"a%2C%20b%0D%0AX:%20%3C%C3%BC%3E"}},
		"too many":  {slices.Repeat([]string{longest}, 63), []string{strings.Repeat(longest+", ", 6) + "..."}},
	} {
		t.Run(name, func(t *testing.T) {
			m := openFullShop(t, shareStore, behind(test.regions...))
			erasure := m.do("DELETE", zoe, "", m.admin...)
			erasure.wantErasure("nothing-found")
			if test.regions == nil {
				erasure.want(204)
			} else {
				erasure.want(409).wantContains("erasure-incomplete", "nothing was found")
			}

			for _, a := range []response{
				erasure,
				m.do("GET", cartsRoute+"?email=zoe@shop.example", "", m.admin...).want(200),
				m.do("GET", cartsRoute, "", m.admin...).want(200),
				m.do("GET", changesRoute, "", m.admin...).want(200),
				m.do("GET", zoe, "", m.admin...).want(200),
				m.link("old", "new").want(200),
			} {
				if got := a.header.Values("Cart-Unsearched-Regions"); !slices.Equal(got, test.want) {
					t.Errorf("got %q with the status %d, want %q", got, a.status, test.want)
				}
			}
		})
	}
}

func TestIncompleteErasureErasesWhatItFinds(t *testing.T) {
	log := &recordLog{t: t}
	m := openFullShop(t, shareStore, behind("asia"), log.install)
	c := m.engraved()
	paying := m.openAgain(c, "High Road")
	m.do("POST", paying+"/payments", "", m.storefront...).want(201)

	erasure := m.do("DELETE", zoe, "", m.admin...).want(409)
	erasure.wantContains("erasure-incomplete", "asia", "was erased", path.Base(paying))
	erasure.wantErasure("erased")
	log.want("erase-guest incomplete erasure-incomplete by caller-admin", c.ID, path.Base(paying))
	erasure.wantOptions(0, paying)
	if got := erasure.header.Get("Retry-After"); got != "" {
		t.Errorf("got Retry-After: %s, which makes clients repeat the request at once", got)
	}

	m.do("GET", c.path, "", c.credentials...).want(404)
	m.do("GET", paying, "", m.admin...).want(200).wantNo("zoe@")
}

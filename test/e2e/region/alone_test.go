//go:build e2e

package region

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"cartd/cart/postgres"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// joinsNothing names a region that does not exist yet.
var joinsNothing = []string{"--wan-listen", "127.0.0.1:0", "--join-wan", "127.0.0.1:1"}

// installation starts nodes with the same keys.
type installation struct {
	t                *testing.T
	key, customerKey string
}

func newInstallation(t *testing.T) installation {
	t.Helper()
	return installation{t, strings.TrimSpace(harness.Keygen(t)), harness.NewKey(t)}
}

func (in installation) start(region string, peers []*harness.Member, args ...[]string) *harness.Member {
	in.t.Helper()
	common := []string{"--region", region, "--drain-time", "0s", "--customer-key-file", in.customerKey}
	return harness.StartMember(in.t, in.key, peers, append(common, slices.Concat(args...)...)...)
}

// runAlone starts a node without --join-wan, sells a cart and stops the node.
func (in installation) runAlone(region string, args []string) {
	in.t.Helper()
	m := in.start(region, nil, args)
	m.WantReady()
	m.SellAll(m.Create(1))
	m.Halt()
}

func (in installation) wantSelling(m *harness.Member) {
	in.t.Helper()
	m.AwaitOwn(http.StatusOK, "Cart-Customer", "anna")
	m.SellAll(m.AddToOwn("anna", 1))
}

// wantWaiting checks that m serves neither customers nor checkouts, and then stops it. A node with --join-wan becomes
// ready only seconds after it has read its store.
func (in installation) wantWaiting(m *harness.Member) {
	in.t.Helper()
	m.WantReady()
	m.AwaitStatus(in.t, "customers and checkout are disabled until a remote region is reached")
	for _, a := range []harness.Response{m.OfferAll(m.Create(1)), m.Must("GET", harness.OwnCart, "", "Cart-Customer", "anna")} {
		if a.Status != http.StatusServiceUnavailable {
			in.t.Errorf("got %d %s, want 503", a.Status, a.Body)
		}
	}
	m.Halt()
}

func stores(database, ledger string) []string {
	return []string{"--database-url", database, "--ledger-url", ledger}
}

func TestFirstRegionSellsBeforeTheSecondExists(t *testing.T) {
	t.Parallel()
	in, url := newInstallation(t), pgtest.New(t)
	in.runAlone("eu", []string{"--database-url", url})

	eu := in.start("eu", nil, stores(url, url), joinsNothing)
	in.wantSelling(eu)
	eu.AwaitStatus(t, "this region ran alone before")
	for _, f := range status.Judge(eu.Node.Status()) {
		if f.About == "regions" && f.Level != status.OK {
			t.Errorf("this finding would stop the rolling restart: %v", f)
		}
	}
	eu.Halt()
	eu = in.start("eu", nil, stores(url, url), joinsNothing)
	in.wantSelling(eu)

	// A second region with the wrong ledger still stops the sales, even after it has gone and eu has restarted.
	us := in.start("us", nil, stores(pgtest.New(t), pgtest.New(t)), []string{"--wan-listen", "127.0.0.1:0", "--join-wan", eu.Debug().WANAddress})
	eu.AwaitStatus(t, "the nodes use different ledgers")
	eu.WantNoSale()
	eu.Halt()
	us.Halt()
	in.runAlone("eu", stores(url, url))
	eu = in.start("eu", nil, stores(url, url), joinsNothing)
	eu.WantReady()
	eu.AwaitStatus(t, "the nodes use different ledgers")
	eu.WantNoSale()
}

func TestFirstRegionOnLocalStoresSellsBeforeTheSecondExists(t *testing.T) {
	t.Parallel()
	in, ledger := newInstallation(t), pgtest.New(t)
	dirs := []string{t.TempDir(), t.TempDir()}
	for _, wan := range [][]string{nil, joinsNothing} {
		var eu []*harness.Member
		for _, dir := range dirs {
			eu = append(eu, in.start("eu", eu, []string{"--data-dir", dir, "--ledger-url", ledger}, wan))
		}
		for _, m := range eu {
			m.WantReady()
			in.wantSelling(m)
		}
		for _, m := range eu {
			m.Halt()
		}
	}
}

func TestRegionThatRanAloneWaitsIfAnythingDiffers(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(t *testing.T, in installation, url string) *harness.Member{
		"another ledger": func(t *testing.T, in installation, url string) *harness.Member {
			return in.start("eu", nil, stores(url, pgtest.New(t)), joinsNothing)
		},
		"another customer key": func(t *testing.T, in installation, url string) *harness.Member {
			in.customerKey = harness.NewKey(t)
			return in.start("eu", nil, stores(url, url), joinsNothing)
		},
		"another name": func(_ *testing.T, in installation, url string) *harness.Member {
			return in.start("us", nil, stores(url, url), joinsNothing)
		},
		"a copy under the same name": func(t *testing.T, in installation, url string) *harness.Member {
			return in.start("eu", nil, stores(copyOf(t, url), url), joinsNothing)
		},
		"a copy that was tried alone": func(t *testing.T, in installation, url string) *harness.Member {
			args := stores(copyOf(t, url), pgtest.New(t))
			in.runAlone("us", args)
			return in.start("us", nil, args, joinsNothing)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in, url := newInstallation(t), pgtest.New(t)
			in.runAlone("eu", stores(url, url))
			in.wantWaiting(start(t, in, url))
		})
	}
}

func TestRenamedRegionSellsBeforeTheSecondExists(t *testing.T) {
	t.Parallel()
	in, url := newInstallation(t), pgtest.New(t)
	in.runAlone("local", stores(url, url))
	in.runAlone("eu", stores(url, url))
	in.wantSelling(in.start("eu", nil, stores(url, url), joinsNothing))
}

// One node with --join-wan is enough for a region, so its peers without that flag are not alone.
func TestNewRegionWithJoinWANOnOneNodeWaits(t *testing.T) {
	t.Parallel()
	in, args := newInstallation(t), stores(pgtest.New(t), pgtest.New(t))
	first := in.start("us", nil, args, joinsNothing)
	first.WantReady()
	second := in.start("us", []*harness.Member{first}, args, []string{"--wan-listen", "127.0.0.1:0"})
	second.WantReady()
	second.Halt()
	first.Halt()
	in.wantWaiting(in.start("us", nil, args, joinsNothing))
}

// copyOf returns a new database with the regions note of another, as a restored dump would have.
func copyOf(t *testing.T, from string) (to string) {
	t.Helper()
	to = pgtest.New(t)
	open := func(url string) *postgres.Store {
		s, err := postgres.Open(t.Context(), url, postgres.Options{})
		harness.NoError(t, err)
		return s
	}
	source, target := open(from), open(to)
	note, err := source.RegionsNote(t.Context())
	harness.NoError(t, err)
	harness.NoError(t, errors.Join(target.PutRegionsNote(t.Context(), note), source.Close(), target.Close()))
	return to
}

package handbook

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"cartd/cart/rules"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// urlForm is the way in which a URL leads to a database's primary.
type urlForm int

const (
	serverList urlForm = iota
	movableName
)

// returnedRegion is the ledger's region after a power cut, during which its standby was promoted. The old primary runs again.
type returnedRegion struct {
	*harness.Site
	oldURL, newURL string
	sale           string // of the only shoe, by the other region during the power cut
}

func (in *incident) cutPowerAndReturn(carts, ledger urlForm) returnedRegion {
	eu := in.site(2, "--region", "eu")
	us := in.remoteSite("us", eu)
	primary, err := url.Parse(eu.URL)
	harness.NoError(in.t, err)

	eu.Administer("ALTER ROLE cartd REPLICATION")
	standbyHost := harness.NewHost()
	standby := eu.Server.StandbyWith(in.t, pgtest.Options{Address: standbyHost})

	port := fmt.Sprint(":", pgtest.Port)
	nameHost := harness.NewHost()
	name := harness.NewRoute(in.t)
	name.Lead(nameHost+port, primary.Host+port)

	at := func(hosts string) string { return strings.Replace(primary.String(), primary.Host, hosts, 1) }
	urls := map[urlForm]string{serverList: at(primary.Host + "," + standbyHost), movableName: at(nameHost)}
	r := returnedRegion{Site: eu, oldURL: eu.URL, newURL: at(standbyHost)}
	eu.URL = urls[carts]
	for _, s := range []*harness.Site{eu, us} {
		s.Args = append(s.Args, "--ledger-url", urls[ledger], "--drain-time", "0s")
		s.StartAll()
	}
	in.o.Set("CARTD_DATABASE_URL", eu.URL)
	in.startMonitoring(us.Cluster)

	eu.Machines[0].OpenCheckout()
	us.Machines[0].OpenCheckout()
	in.awaitRows(r.newURL, "cartd_ledger_checkouts", 2)
	if carts == serverList {
		in.awaitRows(r.newURL, "cartd_timelines", 1)
	}

	eu.KillAll()
	eu.Server.Kill(in.t)
	standby.Promote(in.t)
	name.Move(standbyHost + port)
	r.sale = buyLimited(us.Machines[0].Process, shoe, 1)
	if ledger == serverList {
		in.awaitRows(r.newURL, "cartd_timelines", 2)
	}

	eu.Server.Restart(in.t)
	eu.StartAll()
	in.watch(eu.Cluster, us.Cluster)
	return r
}

func (in *incident) awaitRows(database, table string, atLeast int) {
	in.t.Helper()
	harness.Await(in.t, fmt.Sprintf("%s has %d rows", table, atLeast), func() bool {
		rows, err := pgtest.Count(database, table)
		return err == nil && rows >= atLeast
	})
}

// awaitStored waits until a database has the cart at path.
func (in *incident) awaitStored(database, path string) {
	in.t.Helper()
	id, err := rules.ParseID(strings.TrimPrefix(path, "/v1/carts/"))
	harness.NoError(in.t, err)

	harness.Await(in.t, "the cart is in "+database, func() bool {
		return harness.Query(in.t, database, "SELECT count(*)::text FROM carts WHERE id = $1", id[:]) == "1"
	})
}

// wantPromotedInUse checks that the region's nodes use the promoted server for carts and for sales.
func (in *incident) wantPromotedInUse(r returnedRegion) {
	in.t.Helper()
	for _, m := range r.Machines {
		in.awaitStored(r.newURL, m.Create(1))
		in.awaitResponse(m.Process, r.sale, http.StatusOK, "")
		openLimited(m.Process, shoe, 1, http.StatusConflict)
	}
}

func urlsSurviveFailover(form urlForm) func(*incident) {
	return func(in *incident) {
		r := in.cutPowerAndReturn(form, form)
		in.wantPromotedInUse(r)

		if form == serverList {
			in.awaitText(in.status, "which is an old primary")
			r.Server.Stop(in.t)
		}
	}
}

func mixedURLsReturnToOldPrimary(in *incident) {
	r := in.cutPowerAndReturn(serverList, movableName)
	in.awaitStatus("two database servers accept writes", "find out which has the latest real sales")
	in.awaitFiring("CartdTwoPrimaries")
	if text := in.status() + r.Machines[0].Output(); strings.Contains(text, "and stop ") || strings.Contains(text, "stop the one") {
		in.t.Errorf("status or the log names a server to stop:\n%s", text)
	}

	// Only the old primary gets this cart.
	stray := harness.StartOn(in.t, "--database-url", r.oldURL)
	cart := stray.Create(1)
	stray.Terminate()

	in.wantLatestSales(r.oldURL, 0)
	in.wantLatestSales(r.newURL, 1)
	in.disableServer(r.Server)
	in.wantPromotedInUse(r)
	in.awaitRows(r.newURL, "cartd_timelines", 2)

	r.Server.Restart(in.t)
	in.o.Set("COPY", r.oldURL)
	in.Inline("cartd restore …").Succeeds()
	r.Server.Stop(in.t)
	in.awaitStored(r.newURL, cart)
}

package handbook

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// failedOverSite is a region whose standby has been promoted, and whose old primary runs again.
type failedOverSite struct {
	*harness.Site
	promoted *pgtest.Server
	oldURL   string
	newURL   string
}

func (in *incident) failOverAndBoot() failedOverSite {
	s := failedOverSite{Site: in.site(3)}
	s.oldURL = s.URL
	s.Administer("ALTER ROLE cartd REPLICATION")
	address := harness.NewHost()
	s.promoted = s.Server.StandbyWith(in.t, pgtest.Options{Address: address})
	s.newURL = "postgres://cartd:secret@" + address + "/cartd"
	s.URL = strings.TrimSuffix(s.URL, "/cartd") + "," + address + "/cartd"
	in.start(s.Site)

	s.Server.Stop(in.t)
	s.promoted.Promote(in.t)
	s.Machines[0].Insist("POST", s.Machines[0].Create(1)+"/line-items", oneUnit)
	in.awaitResolved()
	s.Server.Restart(in.t)
	return s
}

func oldPrimaryReturns(in *incident) {
	s := in.failOverAndBoot()
	in.awaitStatus("two database servers accept writes", "an old primary")
	in.awaitFiring("CartdTwoPrimaries")
	in.shoppers.Served()

	s.Machines[0].SellAll(s.Machines[0].Create(1))
	in.wantLatestSales(s.oldURL, 0)
	in.wantLatestSales(s.newURL, 1)

	stray := harness.StartOn(in.t, "--database-url", s.oldURL)
	cart := stray.Create(1)
	stray.Terminate()
	in.awaitResponse(s.Machines[0].Process, cart, http.StatusNotFound, "")
	in.o.Set("COPY", s.oldURL)
	in.Inline("cartd restore …").Succeeds()
	in.awaitResponse(s.Machines[0].Process, cart, http.StatusOK, "")

	in.disableServer(s.Server)
}

// wantLatestSales checks how many sales the runbook's query lists for a server.
func (in *incident) wantLatestSales(url string, want int) {
	in.t.Helper()
	in.o.Set("SERVERS", url)
	if output := in.Run("$SERVERS"); !strings.Contains(output, fmt.Sprintf("(%d row", want)) {
		in.t.Errorf("want %d sales, got:\n%s", want, output)
	}
}

func (in *incident) disableServer(server *pgtest.Server) {
	in.o.StandIn("systemctl", func(args ...string) error {
		if !slices.Equal(args, []string{"disable", "--now", "postgresql"}) {
			return fmt.Errorf("unknown command %q", args)
		}
		server.Stop(in.t)
		return nil
	})
	in.Inline("systemctl disable --now postgresql").Succeeds()
}

func onlyTheOldPrimaryIsLeft(in *incident) {
	s := in.failOverAndBoot()
	s.promoted.Kill(in.t)
	in.awaitStatus("to accept their loss")
	in.shoppers.Served()

	in.Says("remove the other server from the nodes' URL")
	s.URL = s.oldURL
	for _, m := range s.Machines {
		m.Restart()
		in.awaitResponse(m.Process, "/readyz", http.StatusOK, "")
	}
	s.promoted.Restart(in.t) // the nodes must not return to it
}

func ledgerIsCopied(in *incident) {
	original := pgtest.Start(in.t)
	s := in.site(2, "--drain-time", "0s", "--ledger-url", original.URL)
	in.start(s)
	a, b := s.Machines[0], s.Machines[1]
	a.SellAll(a.Create(1))
	copied := original.Standby(in.t)
	copied.Promote(in.t)

	b.Restart("--ledger-url", copied.URL)
	in.awaitStatus("exists on two servers")
	in.awaitFiring("CartdLedgerCopied")
	sale := b.SellAll(b.Create(1))
	in.shoppers.Served()

	b.Restart()
	in.awaitResponse(b.Process, "/readyz", http.StatusOK, "")
	in.o.Set("CARTD_LEDGER_URL", original.URL)
	in.o.Set("COPY", copied.URL)
	in.Inline("cartd restore …").Succeeds()
	in.awaitResponse(a.Process, sale, http.StatusOK, "")
}

package handbook

import (
	"net/http"
	"path/filepath"
	"time"

	"cartd/internal/ops/status"
	"cartd/internal/testutil"
	"cartd/internal/testutil/wallclock"
	"cartd/test/internal/harness"
)

// Drills that need more than one region.

// remoteSite sets up a region of two nodes that will join the given site over the WAN.
func (in *incident) remoteSite(name string, joins *harness.Site) *harness.Site {
	in.t.Helper()
	return in.site(2, "--region", name, "--join-wan", joins.Machines[0].Outside+harness.WANPort)
}

// twoRegions starts region us with size nodes and region eu with two, and the shoppers.
func (in *incident) twoRegions(size int, args ...string) (us, eu *harness.Site) {
	in.t.Helper()
	us = in.site(size, append(args, "--region", "us")...)
	eu = in.remoteSite("eu", us)
	in.start(us, eu)
	return us, eu
}

func regionIsCutOff(in *incident) {
	us, eu := in.twoRegions(2)
	in.goToSection("Reading `cartd status`")
	in.awaitStatus("reached", "ROUND TRIP", "LAG", "LINKS", "SENT", "RECEIVED", "DROPPED", "TO SYNC")

	in.goToSection("A region cannot be reached")
	remote, local := eu.Machines[0].Process, us.Machines[0].Process
	path := remote.Create(1)
	in.awaitResponse(local, path, http.StatusOK, "")
	harness.Between((*harness.Route).Cut, us, eu)
	in.awaitStatus("eu unreachable for 4s")
	in.awaitFiring("CartdRegionUnreachable")
	in.shoppers.Served()
	seen := remote.Must("POST", path+"/line-items", oneUnit).Header.Get("Cart-Context")
	in.awaitResponse(local, path, http.StatusServiceUnavailable, "context-unavailable", "Cart-Context", seen)
	in.awaitResponse(local, path, http.StatusOK, "")
	harness.Between((*harness.Route).Mend, us, eu)
	in.awaitResponse(local, path, http.StatusOK, "", "Cart-Context", seen)
}

// regionIsLostPermanently loses region eu with a write that has not reached region us. It then forgets the region and
// rebuilds it.
func regionIsLostPermanently(in *incident) {
	us, eu := in.twoRegions(2)
	in.o.Set("LOST_REGION", "eu")
	in.Shows(in.Inline("cartd regions forget …").Exits(1), "eu is still reachable")
	harness.Between((*harness.Route).Cut, us, eu)
	stranded := eu.Machines[0].Create(1)
	eu.StopAll()
	harness.Between((*harness.Route).Mend, us, eu)
	in.watch(us.Cluster)
	in.awaitFiring("CartdRegionUnreachable")

	in.o.Set("LOST_DATABASE_URL", eu.URL)
	in.o.Set("CARTD_LEDGER_URL", us.URL)
	in.Inline("cartd restore …").Succeeds()
	in.awaitResponse(us.Machines[0].Process, stranded, http.StatusOK, "")
	in.Inline("cartd regions forget …").Succeeds()
	in.rollingRestart(us)
	in.awaitResolved()

	in.goToSection("A region is lost for good")
	eu.Administer("DROP DATABASE cartd")
	eu.Administer("CREATE DATABASE cartd OWNER cartd")
	for _, m := range eu.Machines {
		m.Dir = in.t.TempDir()
	}
	eu.StartAll()
	in.watch(us.Cluster, eu.Cluster)
	in.awaitResponse(eu.Machines[0].Process, stranded, http.StatusOK, "")
}

// regionIsFilled partitions a new region before it has received all carts.
func regionIsFilled(in *incident) {
	eu := in.site(2, "--region", "eu")
	in.start(eu)
	var paths []string
	for range 100 {
		paths = append(paths, "/v1/carts/"+eu.Machines[0].Must("POST", "/v1/carts", bulkyCart()).Cart.ID)
	}
	us := in.remoteSite("us", eu)
	eu.Bridges.Narrow(20_000)
	us.Bridges.Narrow(20_000)
	us.StartAll()
	in.watch(eu.Cluster, us.Cluster)
	m := us.Machines[0]
	in.awaitOutput(in.statusOf(m.Host+harness.AdminPort), "1200 of 4096 slots compared with eu", "missing carts are fetched from that region")
	harness.Between((*harness.Route).Cut, us, eu)
	in.awaitOutput(in.statusOf(m.Host+harness.AdminPort), "missing carts get 503")
	in.awaitFiring("CartdRegionUnfilled")
	statuses := make(map[int]int)
	for _, path := range paths {
		statuses[m.Must("GET", path, "").Status]++
	}
	if statuses[http.StatusNotFound] > 0 || statuses[http.StatusServiceUnavailable] == 0 {
		in.t.Errorf("reads of eu's carts returned %v, want some 503 and no 404", statuses)
	}
	harness.Between((*harness.Route).Mend, us, eu)
	for _, path := range paths {
		in.awaitResponse(m.Process, path, http.StatusOK, "")
	}
}

func regionNameIsDuplicated(in *incident) {
	us, eu := in.twoRegions(2)
	second := in.remoteSite("eu", us)
	second.StartAll()
	path := second.Machines[0].Create(1)
	in.awaitStatus("two groups of nodes claim region eu")
	in.awaitFiring("CartdRegionDivided")
	second.StopAll()
	second.Args = append(second.Args, "--region", "ap")
	second.StartAll()
	in.watch(us.Cluster, eu.Cluster, second.Cluster)
	in.awaitResponse(eu.Machines[0].Process, path, http.StatusOK, "")
}

// regionLags writes more data than the link between the regions can carry.
func regionLags(in *incident) {
	us, eu := in.twoRegions(2)
	harness.Between((*harness.Route).Cut, us, eu)
	stop := in.repeatPost(eu.Machines[0].Process, "/v1/carts", bulkyCart())
	in.awaitFiring("CartdRegionUnreachable")
	for _, s := range []*harness.Site{us, eu} {
		s.WAN.Mend()
		s.Bridges.Mend()
		s.Bridges.Narrow(40_000)
	}
	in.awaitStatus("us out of sync for 45s")
	in.awaitFiring("CartdRegionLag", "CartdRegionNeedsSync")
	in.awaitOutput(in.findingsAfterCatchUp(us), "changes from eu arrive up to 8s late")
	stop()
	harness.Between((*harness.Route).Mend, us, eu)
}

// remoteChangesAreDropped cuts the links between a region's bridges and its owners, so that the bridges cannot relay
// changes.
func remoteChangesAreDropped(in *incident) {
	us, eu := in.twoRegions(3, "--replicas", "2")
	for _, m := range us.Machines {
		m.Links.Cut()
	}
	in.repeatPost(eu.Machines[0].Process, "/v1/carts", `{"currency":"EUR"}`)
	in.awaitFiring("CartdCrossingsDropped")
	in.awaitOutput(in.findingsAfterCatchUp(us), "items dropped between this region and eu")
	for _, m := range us.Machines {
		m.Links.Mend()
	}
}

// findingsAfterCatchUp returns a function that lists the status findings of a site's nodes, as if the grace period for
// remote regions to catch up had passed.
func (in *incident) findingsAfterCatchUp(s *harness.Site) func() string {
	return func() (all string) {
		for _, m := range s.Machines {
			doc := m.Status()
			for i := range doc.Regions {
				doc.Regions[i].Since = doc.Regions[i].Since.Add(-status.CatchUp)
			}
			for _, f := range status.Judge(&doc) {
				all += f.About + " " + f.String() + "\n"
			}
		}
		return all
	}
}

func clockIsOff(in *incident) {
	program := in.buildClocked()
	us := in.site(3, "--region", "us")
	eu := harness.NewSite(in.t, in.key, 2, "--region", "eu", "--join-wan", us.Machines[0].Outside+harness.WANPort) // local stores, so that no database clock disagrees
	us.Program, eu.Program = program, program
	in.start(us, eu)
	set := func(ahead time.Duration, machines ...*harness.Machine) {
		for _, m := range machines {
			harness.NoError(in.t, wallclock.Set(m.Clock, ahead))
		}
	}

	m := us.Machines[2]
	set(90*time.Second, m)
	in.awaitStatus("differs from most other nodes by 1m30s")
	in.awaitFiring("CartdClockSkew", "CartdNotReady")
	in.goToSection("A node does not become ready")
	in.o.Set("NODE", m.Host+harness.AdminPort)
	in.awaitText(in.Inline("curl …").Succeeds, `"clock":"this node's clock differs from the majority by`)
	set(0, m)
	in.awaitResolved()

	in.goToSection("A clock is off")
	set(-10*time.Minute, eu.Machines...)
	in.awaitStatus("is 10m0s behind this region's")
	in.awaitFiring("CartdRegionClock")
	in.shoppers.Served()
	set(0, eu.Machines...)
}

// buildClocked builds a cartd binary whose wall clock can be set, and returns its path.
func (in *incident) buildClocked() (program string) {
	in.t.Helper()
	program = filepath.Join(in.t.TempDir(), "cartd")
	harness.NoError(in.t, wallclock.Build(in.t.Context(), testutil.Path("cmd", "cartd"), program))
	return program
}

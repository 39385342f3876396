package main

import (
	"errors"
	"net/http"
	"path/filepath"
	"time"

	"cartd/internal/ops/status"
	"cartd/internal/testutil/wallclock"
)

// The drills that take more than one region.

// abroad makes a region of two nodes that joins another one.
func (in *incident) abroad(name string, joins *site) *site {
	in.t.Helper()
	return in.site(2, "--region", name, "--join-wan", joins.machines[0].outside+wanPort)
}

// twoRegions opens a shop in us, with so many nodes, and in eu.
func (in *incident) twoRegions(size int, args ...string) (us, eu *site) {
	in.t.Helper()
	us = in.site(size, append(args, "--region", "us")...)
	eu = in.abroad("eu", us)
	in.open(us, eu)
	return us, eu
}

// between does something to all routes between regions.
func between(do func(*route), regions ...*site) {
	for _, s := range regions {
		do(s.wan)
		do(s.bridges)
	}
}

func regionIsCutOff(in *incident) {
	us, eu := in.twoRegions(2)
	in.turnTo("Reading `cartd status`")
	in.sees("reached", "ROUND TRIP", "LAG", "LINKS", "SENT", "RECEIVED", "DROPPED", "TO SYNC")

	in.turnTo("A region cannot be reached")
	there, here := eu.machines[0].process, us.machines[0].process
	path := there.create(1)
	in.gets(here, path, http.StatusOK, "")
	between((*route).cut, us, eu)
	in.sees("eu cannot be reached for 4s")
	in.fires("CartdRegionUnreachable")
	in.shoppers.served()
	seen := there.must("POST", path+"/line-items", oneUnit).header.Get("Cart-Context")
	in.gets(here, path, http.StatusServiceUnavailable, "context-unavailable", "Cart-Context", seen)
	in.gets(here, path, http.StatusOK, "")
	between((*route).mend, us, eu)
	in.gets(here, path, http.StatusOK, "", "Cart-Context", seen)
}

// regionIsLostForGood loses eu with a write that has not crossed, forgets it, and builds it again.
func regionIsLostForGood(in *incident) {
	us, eu := in.twoRegions(2)
	in.Shows(in.Inline("cartd regions forget eu").Exits(1), "eu can be reached")
	between((*route).cut, us, eu)
	stranded := eu.machines[0].create(1)
	eu.stopAll()
	between((*route).mend, us, eu)
	in.watch(us.cluster)
	in.fires("CartdRegionUnreachable")

	in.o.Set("LOST_DATABASE_URL", eu.url)
	in.Inline("cartd restore …").Succeeds()
	in.gets(us.machines[0].process, stranded, http.StatusOK, "")
	in.Inline("cartd regions forget eu").Succeeds()
	in.rollingRestart(us)
	in.over()

	in.turnTo("A region is lost for good")
	eu.administer("DROP DATABASE cartd")
	eu.administer("CREATE DATABASE cartd OWNER cartd")
	for _, m := range eu.machines {
		m.dir = in.t.TempDir()
	}
	eu.startAll()
	in.watch(us.cluster, eu.cluster)
	in.gets(eu.machines[0].process, stranded, http.StatusOK, "")
}

// regionIsFilled cuts a new region off before it has all carts.
func regionIsFilled(in *incident) {
	eu := in.site(2, "--region", "eu")
	in.open(eu)
	var paths []string
	for range 100 {
		paths = append(paths, "/v1/carts/"+eu.machines[0].must("POST", "/v1/carts", bulkyCart()).cart.ID)
	}
	us := in.abroad("us", eu)
	eu.bridges.narrow(20_000)
	us.bridges.narrow(20_000)
	us.startAll()
	in.watch(eu.cluster, us.cluster)
	m := us.machines[0]
	in.reads(in.statusOf(m.host+adminPort), "1200 of 4096 slots compared with eu", "are asked for there")
	between((*route).cut, us, eu)
	in.reads(in.statusOf(m.host+adminPort), "are answered 503")
	in.fires("CartdRegionUnfilled")
	answered := make(map[int]int)
	for _, path := range paths {
		answered[m.must("GET", path, "").status]++
	}
	if answered[http.StatusNotFound] > 0 || answered[http.StatusServiceUnavailable] == 0 {
		in.t.Errorf("carts of eu are answered %v", answered)
	}
	between((*route).mend, us, eu)
	for _, path := range paths {
		in.gets(m.process, path, http.StatusOK, "")
	}
}

func nameIsTakenTwice(in *incident) {
	us, eu := in.twoRegions(2)
	second := in.abroad("eu", us)
	second.startAll()
	path := second.machines[0].create(1)
	in.sees("two groups of nodes say they are eu")
	in.fires("CartdRegionDivided")
	second.stopAll()
	second.args = append(second.args, "--region", "ap")
	second.startAll()
	in.watch(us.cluster, eu.cluster, second.cluster)
	in.gets(eu.machines[0].process, path, http.StatusOK, "")
}

// regionLags has more written than the way carries.
func regionLags(in *incident) {
	us, eu := in.twoRegions(2)
	between((*route).cut, us, eu)
	stop := in.keepsPosting(eu.machines[0].process, "/v1/carts", bulkyCart())
	in.fires("CartdRegionUnreachable")
	for _, s := range []*site{us, eu} {
		s.wan.mend()
		s.bridges.mend()
		s.bridges.narrow(40_000)
	}
	in.sees("us is not in sync for 45s")
	in.fires("CartdRegionLag", "CartdRegionNeedsSync")
	in.reads(in.findingsLater(us), "what arrives from eu is up to 8s old")
	stop()
	between((*route).mend, us, eu)
}

// crossingsAreDropped has bridges without links with the owners in their own region.
func crossingsAreDropped(in *incident) {
	us, eu := in.twoRegions(3, "--replicas", "2")
	for _, m := range us.machines {
		m.links.cut()
	}
	in.keepsPosting(eu.machines[0].process, "/v1/carts", `{"currency":"EUR"}`)
	in.fires("CartdCrossingsDropped")
	in.reads(in.findingsLater(us), "dropped on the way")
	for _, m := range us.machines {
		m.links.mend()
	}
}

// findingsLater tells what the nodes of a site find when the time is over in which other regions may catch up.
func (in *incident) findingsLater(s *site) func() string {
	return func() (all string) {
		for _, m := range s.machines {
			z := m.status()
			for i := range z.Regions {
				z.Regions[i].Since = z.Regions[i].Since.Add(-status.CatchUp)
			}
			for _, f := range status.Judge(&z) {
				all += f.About + " " + f.String() + "\n"
			}
		}
		return all
	}
}

func clockIsOff(in *incident) {
	program := in.clocked()
	us := in.site(3, "--region", "us")
	eu := newSite(in.t, in.key, 2, "--region", "eu", "--join-wan", us.machines[0].outside+wanPort) // on files: no database has another time
	us.program, eu.program = program, program
	in.open(us, eu)
	set := func(ahead time.Duration, machines ...*machine) {
		for _, m := range machines {
			noError(in.t, wallclock.Set(m.clock, ahead))
		}
	}

	m := us.machines[2]
	set(90*time.Second, m)
	in.sees("1m30s off most other nodes")
	in.fires("CartdClockSkew", "CartdNotReady")
	in.turnTo("A node does not become ready")
	in.o.Set("NODE", m.host+adminPort)
	in.awaitText(in.Inline("curl …").Succeeds, `"clock":"that of this node is off by`)
	set(0, m)
	in.over()

	in.turnTo("A clock is off")
	set(-10*time.Minute, eu.machines...)
	in.sees("is 10m0s behind those here")
	in.fires("CartdRegionClock")
	in.shoppers.served()
	set(0, eu.machines...)
}

// clocked builds a cartd whose clock can be set.
func (in *incident) clocked() (program string) {
	in.t.Helper()
	program = filepath.Join(in.t.TempDir(), "cartd")
	err := wallclock.Build(in.t.Context(), ".", program)
	if errors.Is(err, wallclock.ErrUnsupported) {
		in.t.Skip(err)
	}
	noError(in.t, err)
	return program
}

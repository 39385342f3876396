package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// ready returns what each check says, and whether the node is ready. A check that says something else than
// ok need not be failing: a database that is away is none where enough nodes are there.
func (n *node) ready() (checks map[string]string, ready bool) {
	checks = map[string]string{"serving": "ok", "store": "ok"}
	ready = true
	fail := func(check, why string) { checks[check], ready = why, false }
	if n.running.Err() != nil {
		fail("serving", "stopping")
	}
	if !n.serving.Load() {
		fail("serving", "starting")
		return checks, ready
	}
	if flag := n.config.access.catalogue.flag(); n.files[flag] != nil {
		if why := n.files[flag].read().summary(); why != "" {
			checks[flag] = "what was in the file before stays in use: " + why
		}
	}
	refuses := n.service.Ready()
	ready = ready && refuses == nil
	if away := n.unreachable(); away != nil {
		checks["store"] = away.Error()
		ready = ready && n.hasHolders()
	} else if why := cmp.Or(n.service.Stalled(), refuses); why != nil {
		checks["store"] = why.Error()
	}
	if n.region == nil {
		return checks, ready
	}
	core := n.region.Core()
	checks["peers"] = fmt.Sprintf("%d linked, %d needed", core.Peers(), n.config.cluster.tolerate)
	checks["joining"], checks["clock"] = "ok", "ok"
	if n.joining.Load() {
		fail("joining", "finding out what this node lacks")
		if by := n.region.RefusedBy(); len(by) > 0 {
			fail("joining", fmt.Sprintf("its cluster key is refused by %s: give it the keys of the other nodes", by[0]))
		}
	}
	checks["filling"] = cmp.Or(howFar(core.Filling()...), "ok")
	if offset, bad := core.ClockSkew(); bad {
		fail("clock", fmt.Sprintf("that of this node is off by %s, as most others say", inWords(offset.Abs())))
	}
	return checks, ready
}

// hasHolders reports whether enough other nodes are there to hold a write, in this region or in others.
func (n *node) hasHolders() bool {
	if n.region == nil {
		return false
	}
	core, needed := n.region.Core(), n.config.cluster.tolerate
	return core.Peers() >= needed || core.Abroad() >= needed
}

func (n *node) isReady() bool {
	_, ready := n.ready()
	return ready
}

// notReady tells in one line what the checks say that are not ok.
func notReady(checks map[string]string) string {
	var failing []string
	for _, check := range slices.Sorted(maps.Keys(checks)) {
		if state := checks[check]; state != "ok" {
			failing = append(failing, check+": "+strings.Join(strings.Fields(state), " "))
		}
	}
	return "not ready: " + strings.Join(failing, "; ")
}

func report(w http.ResponseWriter, checks map[string]string, ok bool) {
	w.Header().Set("Content-Type", "application/json")
	status := "ok"
	if !ok {
		status = "failing"
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"status": status, "checks": checks}) // who asked may be gone
}

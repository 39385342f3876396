package main

import (
	"fmt"

	"cartd/internal/cartload/display"
)

const (
	// minWaitShare is the shortest wait for a connection that counts, as a share of the response time.
	minWaitShare = 0.01
	// minBusyShare is the share of the connections that a rate must need. Below it, waits come from a server's stalls.
	minBusyShare = 0.5
	// maxSlowdown is the growth in response time above which the servers count as full.
	maxSlowdown = 1.3
)

// connectionsHint returns a line that says that --connections may have limited the search, or "" if nothing suggests so.
// Requests also wait for connections if the servers are full, but then the responses become slower too.
func (search searchResult) connectionsHint() string {
	failed, found := search.lowestFailure()
	if !found || failed.Result.Answered == 0 {
		return ""
	}

	latency := failed.responseMillis()
	fastest := latency
	for _, p := range search.Probes {
		if p.Held && p.Result.Answered > 0 {
			fastest = min(fastest, p.responseMillis())
		}
	}
	connections := failed.Result.Connections
	ceiling := float64(connections) * 1000 / latency

	waited := failed.Result.Queued.Max > minWaitShare*latency
	nearCeiling := failed.Rate > minBusyShare*ceiling
	serversKeptUp := latency <= maxSlowdown*fastest
	mayLimit := waited && nearCeiling && serversKeptUp
	if !mayLimit {
		return ""
	}

	return fmt.Sprintf("--connections %d may be the limit: at %.2f ms per response, it allows about %s requests per second; raise it and search again",
		connections, latency, display.Thousands(int64(ceiling)))
}

// lowestFailure returns the last failed probe at the lowest rate above the result.
func (search searchResult) lowestFailure() (lowest probe, found bool) {
	for _, p := range search.Probes {
		failedAbove := !p.Held && p.Rate > search.Rate
		isLowest := !found || p.Rate <= lowest.Rate
		if failedAbove && isLowest {
			lowest = p
			found = true
		}
	}
	return lowest, found
}

// responseMillis returns the mean time for which a request occupied its connection.
func (p probe) responseMillis() float64 { return p.Result.FromSend.Values().Mean() / 1000 }

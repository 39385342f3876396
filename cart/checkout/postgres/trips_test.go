package postgres

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/internal/testutil/pgtest"
)

// tripsOfAPurchase is the number of round trips of a purchase, with or without holds.
const tripsOfAPurchase = 9

// countTrips runs a test in a bubble, with a counter in front of url. The bubble's clock stands still while a goroutine waits
// for the network, so no health check starts during a purchase.
func countTrips(t *testing.T, url string, test func(*testing.T, *pgtest.Counter)) {
	counter := pgtest.NewCounter(t, url)
	synctest.Test(t, func(t *testing.T) { test(t, counter) })
}

// expectTrips makes a purchase and checks its round trips.
func (n node) expectTrips(what string, counter *pgtest.Counter, holds int) {
	n.Helper()
	counter.Take()
	n.purchase(offerWithHolds(holds))
	if trips, _ := counter.Take(); trips != tripsOfAPurchase {
		n.Errorf("%s with %d holds took %d round trips, want %d", what, holds, trips, tripsOfAPurchase)
	}
}

// expectTripsOnTwoConnections makes a purchase on each of two connections. A distant ledger's health check occupies one
// for much of the time, and a statement that is held up stands in for it.
func (n node) expectTripsOnTwoConnections(what string, counter *pgtest.Counter, holds int) {
	n.Helper()
	var reading sync.WaitGroup
	resume := counter.Hold(func() {
		reading.Go(func() {
			if _, err := n.l.Stats(n.Context()); err != nil {
				n.Error(err)
			}
		})
	})
	n.expectTrips(what+" beside another statement", counter, holds)
	resume()
	reading.Wait()
	n.expectTrips(what, counter, holds)
}

func TestRoundTripsAfterTheStart(t *testing.T) {
	server := startServer(t)
	pooler := server.Bouncer(t, "pool_mode=transaction")
	for route, url := range map[string]string{"direct": server.URL, "pooler": pooler.URL("postgres")} {
		t.Run(route, func(t *testing.T) {
			countTrips(t, url, func(t *testing.T, counter *pgtest.Counter) {
				for holds := range 2 {
					n := open(t, counter.URL, Options{Lag: time.Minute})
					synctest.Sleep(2 * checkEvery)
					n.expectTripsOnTwoConnections("a first purchase", counter, holds)
					n.expectTrips("a later purchase", counter, holds)
				}
			})
		})
	}
}

func TestRoundTripsAfterAnIdleHour(t *testing.T) {
	countTrips(t, startServer(t).URL, func(t *testing.T, counter *pgtest.Counter) {
		n := open(t, counter.URL, Options{Lag: time.Minute})
		synctest.Sleep(65 * time.Minute) // every connection has been replaced once

		// A connection that stayed silent could be closed by a proxy or by idle_session_timeout, and fail a sale.
		const window = 3 * time.Second
		counter.Take()
		synctest.Sleep(window)
		trips, conns := counter.Take()
		n.Equal("idle round trips, and their connections", []int{trips, conns}, []int{int(window / checkEvery), 2})

		for holds := range 2 {
			n.expectTripsOnTwoConnections("a first purchase", counter, holds)
		}
	})
}

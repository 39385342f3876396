//go:build release

package upgrade

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/internal/jwtauth"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeTicketsOfCustomers checks that this build and the latest release accept each other's tickets for a JWT,
// and that a ticket's stream ends with its JWT after the upgrade.
func TestUpgradeTicketsOfCustomers(t *testing.T) {
	forLatestRelease(t, testTicketsOfCustomers)
}

func testTicketsOfCustomers(t *testing.T, release released.Release) {
	secret := strings.Repeat("s", 32)
	args := slices.Concat(withoutDev, harness.TokenFlags("--jwt-secret-file", filetest.New(t, secret)),
		[]string{"--customer-key-file", harness.NewKey(t)})
	r := oddRegion(t, currentProgram(t), args, release.Program(t), args)

	streamOf := func(at *harness.Process, customer string, ttl time.Duration) (path string) {
		token, err := jwtauth.Sign([]byte(secret), "login", "carts", customer, ttl)
		if err != nil {
			t.Fatal(err)
		}
		login := []string{"Authorization", "Bearer " + token}
		at.AwaitOwn(http.StatusOK, login...)
		events := "/v1/carts/" + at.CartOf(login, "EUR").ID + "/events"
		var made client.Ticket
		a := harness.Expect(t, http.StatusCreated, at, "POST", events+"/tickets", "", login...)
		if err := json.Unmarshal(a.Body, &made); err != nil {
			t.Fatal(err)
		}
		return events + "?ticket=" + made.Ticket
	}
	expectAcceptedEverywhere := func() {
		for i := range 12 { // several carts, so that their owners differ
			stream := streamOf(r.processes()[i%3], fmt.Sprint("customer-", i), 10*time.Minute)
			for _, at := range r.processes() {
				harness.Expect(t, http.StatusOK, at, "HEAD", stream, "")
			}
		}
	}
	expectAcceptedEverywhere()

	r.install(2, currentProgram(t))
	r.Placed()
	r.awaitOutdated()
	expectAcceptedEverywhere()

	const leeway = time.Minute
	at := r.processes()[0]
	stream := streamOf(at, "anna", 15*time.Second-leeway)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	response, err := client.Get(at.API + stream)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	events, err := io.ReadAll(response.Body)
	if err != nil || !strings.Contains(string(events), "cart.snapshot") {
		t.Errorf("got %q and error %v, want a snapshot and the end of the stream", events, err)
	}
	harness.Expect(t, http.StatusNotFound, at, "GET", stream, "")
}

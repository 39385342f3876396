package cli

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"cartd/gossip/replication"
	"cartd/internal/ops/status"
)

func TestForgetRegion(t *testing.T) {
	lost := func(doc *status.Document) { doc.Regions = []status.Region{{Region: "us"}} }
	for name, c := range map[string]struct {
		node         func(doc *status.Document)
		region       string
		responseCode int // status of the DELETE; 0 if the node must not receive it
		wantErr      string
	}{
		"lost":              {lost, "us", http.StatusNoContent, ""},
		"again":             {func(doc *status.Document) { doc.ForgottenRegions = []string{"us"} }, "us", http.StatusNoContent, ""},
		"recalled":          {func(doc *status.Document) { doc.RecalledRegions = []string{"us"} }, "us", http.StatusNoContent, ""},
		"unlisted":          {func(*status.Document) {}, "us", http.StatusNoContent, ""},
		"unknown":           {func(*status.Document) {}, "us", http.StatusConflict, "no remote region named us"},
		"reached":           {func(doc *status.Document) { doc.Regions = []status.Region{{Region: "us", Reachable: true}} }, "us", 0, "us is still reachable from"},
		"reached meanwhile": {lost, "us", http.StatusConflict, "409"},
		"local region":      {lost, "eu", 0, "no remote region named eu"},
	} {
		t.Run(name, func(t *testing.T) {
			asked := make(chan string, 1)
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				asked <- r.Method + " " + r.URL.Path
				w.WriteHeader(c.responseCode)
			}))
			defer server.Close()
			doc := &status.Document{Node: &status.Member{Region: "eu"}}
			c.node(doc)
			err := forgetRegion(t.Context(), []status.Reading{{Err: errors.New("it is lost")}, {Address: server.Listener.Addr().String(), Status: doc}}, c.region)
			if (err == nil) != (c.wantErr == "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
				t.Errorf("got %v, want %q", err, c.wantErr)
			}
			if (len(asked) > 0) != (c.responseCode != 0) || len(asked) > 0 && <-asked != "DELETE /regions/us" {
				t.Error("the node got an unexpected request, or did not get the expected one")
			}
		})
	}
}

func TestForgetRegionNamesTheNeighborThatReachesIt(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, fmt.Sprint(replication.ErrReachable, " from us"), http.StatusConflict)
	}))
	defer server.Close()
	doc := &status.Document{Node: &status.Member{Region: "asia"}, Regions: []status.Region{{Region: "eu"}}}
	err := forgetRegion(t.Context(), []status.Reading{{Address: server.Listener.Addr().String(), Status: doc}}, "eu")
	if want := `eu is still reachable from the region "us"`; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestForgetNeedsOneNodeOnThisMachine(t *testing.T) {
	const where = "run it on the machine or in the container of 127.0.0.1:"
	for _, test := range []struct {
		codes   []int
		wantErr string
	}{
		{[]int{403, 204, 403}, ""},
		{[]int{403, 403}, where},
		{[]int{403, 404}, where},
	} {
		var readings []status.Reading
		for _, code := range test.codes {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }))
			t.Cleanup(server.Close)
			doc := &status.Document{Node: &status.Member{Region: "eu"}, Regions: []status.Region{{Region: "us"}}}
			readings = append(readings, status.Reading{Address: server.Listener.Addr().String(), Status: doc})
		}

		for name, err := range map[string]error{
			"a region":           forgetRegion(t.Context(), readings, "us"),
			"an unlisted region": forgetRegion(t.Context(), readings, "ap"),
			"a member":           forgetMember(t.Context(), readings, "10.0.0.8:7946"),
		} {
			if (err == nil) != (test.wantErr == "") || !strings.Contains(fmt.Sprint(err), test.wantErr) {
				t.Errorf("%s, with the responses %v: got %v, want %q", name, test.codes, err, test.wantErr)
			}
		}
	}
}

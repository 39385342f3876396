package cli

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"cartd/internal/ops/status"
)

func TestForgetRegion(t *testing.T) {
	lost := func(z *status.Document) { z.Regions = []status.Region{{Region: "us"}} }
	for name, c := range map[string]struct {
		node    func(z *status.Document)
		region  string
		answers int // 0 where it is not to be asked
		refusal string
	}{
		"lost":               {lost, "us", http.StatusNoContent, ""},
		"again":              {func(z *status.Document) { z.ForgottenRegions = []string{"us"} }, "us", http.StatusNoContent, ""},
		"reached":            {func(z *status.Document) { z.Regions = []status.Region{{Region: "us", Reachable: true}} }, "us", 0, "us can be reached from"},
		"reached meanwhile":  {lost, "us", http.StatusConflict, "409"},
		"its own":            {lost, "eu", 0, "no region eu is known"},
		"an earlier version": {lost, "us", http.StatusNotFound, "its version cannot forget"},
	} {
		t.Run(name, func(t *testing.T) {
			asked := make(chan string, 1)
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				asked <- r.Method + " " + r.URL.Path
				w.WriteHeader(c.answers)
			}))
			defer server.Close()
			z := &status.Document{Node: &status.Member{Region: "eu"}}
			c.node(z)
			err := forgetRegion(t.Context(), []status.Reading{{Err: errors.New("it is lost")}, {Address: server.Listener.Addr().String(), Status: z}}, c.region)
			if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("%v, not %q", err, c.refusal)
			}
			if (len(asked) > 0) != (c.answers != 0) || len(asked) > 0 && <-asked != "DELETE /regions/us" {
				t.Error("the node was not asked as it should be")
			}
		})
	}
}

package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"cartd/api/client"
	"cartd/internal/cartload/display"
	"cartd/internal/cartload/result"
	"cartd/internal/testutil/fakecart"
)

// ofCountries returns a CSV file with one invoice for each given country.
func ofCountries(countries ...string) string {
	content := header
	for i, country := range countries {
		number := string(rune('1' + i))
		content += number + ",A,TEE,6,,2.55,," + country + "\n" + number + ",B,MUG,2,,3.5,," + country + "\n"
	}
	return content
}

// regional is a target with replication lag. For a cart created in another region, the first read returns 404, the
// second a partial cart, and later reads the whole cart. If never is set, the cart stays partial.
type regional struct {
	server *fakecart.Server
	never  bool

	mu    sync.Mutex
	own   map[string]bool // ids of the carts created at this target
	reads map[string]int
}

func (r *regional) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	recorded := httptest.NewRecorder()
	r.server.ServeHTTP(recorded, q)
	var c client.Cart
	_ = json.Unmarshal(recorded.Body.Bytes(), &c)
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case q.URL.Path == "/v1/carts":
		r.own[c.ID] = true
	case q.Method != http.MethodGet && !r.own[c.ID]:
		fakecart.WriteProblem(w, http.StatusTeapot, "of-another-region")
		return
	case q.Method == http.MethodGet && !r.own[c.ID]:
		r.reads[c.ID]++
		if r.reads[c.ID] == 1 {
			fakecart.WriteProblem(w, http.StatusNotFound, "cart-not-found")
			return
		}
		if r.never || r.reads[c.ID] == 2 {
			c.LineItems = c.LineItems[:1]
			_ = json.NewEncoder(w).Encode(c)
			return
		}
	}
	w.Header().Set("Cart-Context", recorded.Header().Get("Cart-Context"))
	w.WriteHeader(recorded.Code)
	_, _ = recorded.Body.WriteTo(w)
}

// startRegions serves one target per named region. It returns the targets and their --target arguments.
func startRegions(t *testing.T, names ...string) (regions []*regional, args []string) {
	all := new(fakecart.Server)
	for _, name := range names {
		r := &regional{server: all, own: make(map[string]bool), reads: make(map[string]int)}
		s := httptest.NewServer(r)
		t.Cleanup(s.Close)
		regions = append(regions, r)
		args = append(args, "--target", name+"="+s.URL)
	}
	return regions, args
}

// Each country's carts go to one region. They are read back from all regions, and remote regions may lag.
func TestCountriesEnterAtRegions(t *testing.T) {
	regions, args := startRegions(t, "eu", "us", "ap")
	code, rep, printed := replayFile(t.Context(), t, ofCountries("UK", "France", "UK", "Japan", "EIRE", "France"), args...)
	if code != exitOK || rep.Mismatches != 0 || display.Sum(rep.Refusals) != 0 || rep.CartsReadBack != 18 {
		t.Fatalf("exit code %d: %s", code, printed)
	}
	want := []result.Entry{
		{Region: "eu", Countries: []string{"UK", "EIRE"}, Carts: 3},
		{Region: "us", Countries: []string{"France"}, Carts: 2},
		{Region: "ap", Countries: []string{"Japan"}, Carts: 1},
	}
	for i, r := range regions {
		if e := rep.Regions[i]; e.Region != want[i].Region || !slices.Equal(e.Countries, want[i].Countries) || e.Carts != want[i].Carts || len(r.own) != e.Carts {
			t.Errorf("%d carts entered at %+v, want %+v", len(r.own), e, want[i])
		}
	}
	if rep.Late != 12 || rep.LateSeconds <= 0 || !strings.Contains(printed, "late in other regions") {
		t.Errorf("%s", printed)
	}
}

// A cart that does not converge in time is reported along with the lagging region.
func TestRegionThatDiffers(t *testing.T) {
	regions, args := startRegions(t, "eu", "us")
	regions[1].never = true
	code, rep, printed := replayFile(t.Context(), t, ofCountries("UK", "France"), append(args, "--converge", "500ms")...)
	if code != exitWrong || rep.Mismatches != 1 {
		t.Fatalf("exit code %d: %s", code, printed)
	}
	if m := rep.FirstMismatches[0]; m.Region != "us" || m.Invoice != "1" || !strings.Contains(m.What, "line B: not in the cart, expected 2") || !strings.Contains(printed, " at us, http://") {
		t.Errorf("%+v\n%s", m, printed)
	}
}

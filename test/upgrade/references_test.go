//go:build release

package upgrade

import (
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"cartd/api"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeReferences checks that a search finds the payments that 0.4.0 stores before an upgrade and after a rollback,
// and that both releases accept each other's API keys.
func TestUpgradeReferences(t *testing.T) {
	t.Parallel()
	for name, store := range map[string]func(*testing.T) []string{
		"SQLite":     func(t *testing.T) []string { return []string{"--data-dir", t.TempDir()} },
		"PostgreSQL": func(t *testing.T) []string { return []string{"--database-url", pgtest.New(t)} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			previous, current := released.Fourth.Program(t), currentProgram(t)
			s := &shop{t: t, Merchant: harness.NewMerchant(t)}
			var backEndLine, officeLine string
			s.BackEnd, backEndLine = namedKey(t, current, "storefront", "shop")
			s.Office, officeLine = namedKey(t, previous, "admin", "maria")
			s.APIKeys = filetest.New(t, backEndLine+officeLine)
			d := &standalone{t: t, args: s.Args(store(t)...)}

			var sold []string
			for range 2 {
				s.nodes = d.run(previous)
				p := s.open(s.node().Guest("EUR"), s.BackEnd)
				s.payOnSecondAttempt(p)
				sold = append(sold, p.id)

				s.nodes = d.run(current)
				for attempt := 1; attempt <= 2; attempt++ {
					if got := s.withReference(reference(attempt)); !slices.Equal(got, sold) {
						t.Errorf("attempt %d: got %v, want %v", attempt, got, sold)
					}
				}
			}
			s.succeed("POST", "/v1/checkouts/"+sold[0]+"/erase", "", s.Office...)
			harness.Await(t, "the erasure is recorded with the key's name", func() bool {
				return strings.Contains(d.node.Output(), `"action":"erase-checkout","outcome":"done","status":200,"key":"maria"`)
			})
		})
	}
}

// namedKey runs program's apikey command, and returns the Authorization header and the line for the key file.
func namedKey(t *testing.T, program, scope, name string) (header []string, line string) {
	t.Helper()
	out, err := exec.Command(program, "apikey", "--scope", scope, "--name", name).Output()
	harness.NoError(t, err)
	key, line, _ := strings.Cut(string(out), "\n")
	return []string{"Authorization", "Bearer " + key}, line
}

func (s *shop) withReference(reference string) (ids []string) {
	s.t.Helper()
	response := s.succeed("GET", "/v1/checkouts?payment_reference="+reference, "", s.Office...)
	for _, c := range harness.Decode[api.CheckoutList](s.t, response).Checkouts {
		ids = append(ids, c.ID)
	}
	return ids
}

// TestUpgradeOfficeRoutes checks that the search by reference and a cart's obstacles wait for the last node of 0.4.0.
func TestUpgradeOfficeRoutes(t *testing.T) {
	t.Parallel()
	m := harness.NewMerchant(t)
	r := newMixedRegion(t, pgtest.New(t), released.Fourth.Program(t), m.Args()...)
	r.install(0, currentProgram(t))
	r.awaitOutdated(1, 2)
	upgraded := r.processes()[0]
	for _, path := range []string{"/v1/checkouts?payment_reference=pi_1", upgraded.Guest("EUR").Path() + "/obstacles"} {
		if a := upgraded.Must("GET", path, "", m.Office...); a.Status != http.StatusServiceUnavailable || !strings.HasSuffix(a.Problem.Type, "upgrade-pending") {
			t.Errorf("%s: got %d %s, want upgrade-pending", path, a.Status, a.Body)
		}
	}
}

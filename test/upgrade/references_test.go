//go:build release

package upgrade

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeReferences checks that a search finds the payments that 0.4.0 stored without an index of their references, and
// that this build accepts that release's API keys.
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
			s.BackEnd, backEndLine = namedKey(t, previous, "storefront", "shop")
			s.Office, officeLine = namedKey(t, previous, "admin", "maria")
			s.APIKeys = filetest.New(t, backEndLine+officeLine)
			d := &standalone{t: t, args: s.Args(store(t)...)}

			s.nodes = d.run(previous)
			p := s.open(s.node().Guest("EUR"), s.BackEnd)
			s.payOnSecondAttempt(p)

			s.nodes = d.run(current)
			for attempt := 1; attempt <= 2; attempt++ {
				if got := s.withReference(reference(attempt)); !slices.Equal(got, []string{p.id}) {
					t.Errorf("attempt %d: got %v, want %s", attempt, got, p.id)
				}
			}

			s.succeed("POST", p.path()+"/erase", "", s.Office...)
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
	for _, c := range harness.Decode[client.CheckoutList](s.t, response).Checkouts {
		ids = append(ids, c.ID)
	}
	return ids
}

package handbook

import (
	"os"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// readPage reads the named files of the docs directory as one page.
func readPage(t *testing.T, names ...string) *handbook.Page {
	t.Helper()
	var paths []string
	for _, name := range names {
		paths = append(paths, testutil.Path("docs", name))
	}
	return handbook.Read(t, paths...)
}

// readRunbook reads the pages on incidents and backups, whose procedures lead from one to another.
func readRunbook(t *testing.T) *handbook.Page {
	t.Helper()
	return readPage(t, "operations.md", "restart.md", "recovery.md", "backup.md", "reference/status.md", "reference/backups.md")
}

// followPage checks that the scenarios cover every command on a page. In the release tier, it also runs them.
func followPage(t *testing.T, page *handbook.Page, scenarios ...handbook.Scenario) {
	t.Helper()
	page.Covered(t, scenarios...)
	runScenarios(t, page, scenarios...)
}

// runScenarios runs the scenarios in parallel, in the release tier.
func runScenarios(t *testing.T, page *handbook.Page, scenarios ...handbook.Scenario) {
	t.Helper()
	t.Parallel()
	for _, s := range scenarios {
		t.Run(s.Name, func(t *testing.T) {
			testutil.SkipUnlessRelease(t)
			t.Parallel()
			harness.Build(t)
			if err := os.Chmod(harness.Dir(), 0o755); err != nil { // some scenarios run cartd as another user
				t.Fatal(err)
			}
			page.Follow(t, s, harness.Dir(), pgtest.Programs(t))
		})
	}
}

// adminsOf returns a CARTD_ADMIN value that lists the current nodes of the regions.
func adminsOf(regions ...*harness.Cluster) string {
	var all []string
	for _, c := range regions {
		for i := range c.Nodes {
			all = append(all, strings.TrimPrefix(c.Node(i).Admin, "http://"))
		}
	}
	return strings.Join(all, ",")
}

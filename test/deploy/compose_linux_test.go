package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestComposeSells follows docs/install.md, with three processes in place of the containers, and completes a purchase.
func TestComposeSells(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	t.Parallel()
	harness.Build(t)
	handbook.Read(t, testutil.Path("docs", "install.md")).Follow(t, handbook.Scenario{Run: sellWithCompose}, harness.Dir())
}

func sellWithCompose(t *testing.T, o *handbook.Operator) {
	dir := filepath.Join(o.Dir, "cartd", "deploy")
	harness.NoError(t, os.MkdirAll(dir, 0o700))
	harness.NoError(t, os.WriteFile(filepath.Join(dir, "products.csv"), []byte(testutil.ReadFile(t, "deploy", "products.csv")), 0o600))
	o.StandIn("docker", func(...string) error { return nil })
	o.Section("A region with Compose").Run("docker compose up")

	dotEnv := make(map[string]string)
	for line := range strings.FieldsSeq(filetest.Content(t, filepath.Join(dir, ".env"))) {
		name, value, _ := strings.Cut(line, "=")
		dotEnv[name] = value
	}
	var nodes []*sandbox
	var names []string
	database := pgtest.New(t)
	for name, service := range readCompose(t, dotEnv).Services {
		if service.Image != dotEnv["IMAGE"] {
			continue
		}
		s := newSandbox(t)
		s.args, s.environ = service.Command[1:], service.environ()
		for _, volume := range service.Volumes {
			if parts := strings.Split(volume, ":"); strings.HasPrefix(volume, "./") {
				harness.NoError(t, os.Symlink(filepath.Join(dir, parts[0]), filepath.Join(s.root, parts[1])))
			}
		}
		nodes = append(nodes, s)
		names = append(names, name+":7946", s.gossipAddress(), name, s.host, service.Environment["CARTD_DATABASE_URL"], database)
	}
	buy(t, startRegion(t, nodes, names...), filepath.Join(dir, "api-key.txt"))
}

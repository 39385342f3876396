package topics

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/testutil"
)

func newCore() *replication.Core {
	return replication.NewCore(replication.CoreOptions{Replicas: 3, Now: time.Now})
}

func TestAllTopicsFitInOneProcess(t *testing.T) {
	core := newCore()
	seen := make(map[Topic]bool)
	for _, topic := range all {
		if err := core.Announce(topic.Name(), "value"); err != nil {
			t.Errorf("%s: %v; older nodes rely on the limit, so find room in the value of another topic", topic.Name(), err)
		}
		if seen[topic] {
			t.Errorf("%s is registered twice", topic.Name())
		}
		seen[topic] = true
	}
}

func TestFailureIsLogged(t *testing.T) {
	var logged strings.Builder
	Ledger.Announce(newCore(), strings.Repeat("x", 65), slog.New(slog.NewTextHandler(&logged, nil)))
	if !strings.Contains(logged.String(), "level=ERROR") || !strings.Contains(logged.String(), "topic=ledger") {
		t.Errorf("got the log %q", logged.String())
	}
}

// A direct call could announce a topic that TestAllTopicsFitInOneProcess does not count.
func TestAnnouncementsUseTheRegistry(t *testing.T) {
	fset := token.NewFileSet()
	check := func(path string, _ fs.DirEntry, err error) error {
		shipped := strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go")
		if err != nil || !shipped || filepath.Base(filepath.Dir(path)) == "topics" {
			return err
		}
		file, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for n := range ast.Preorder(file) {
			if isDirectAnnouncement(n) {
				t.Errorf("%s: register the topic in package topics, and call its Announce method", fset.Position(n.Pos()))
			}
		}
		return nil
	}
	for _, dir := range []string{"api", "cart", "cmd", "internal"} {
		if err := filepath.WalkDir(testutil.Path(dir), check); err != nil {
			t.Fatal(err)
		}
	}
}

// isDirectAnnouncement reports whether n calls [Cluster.Announce], which has one argument less than [Topic.Announce].
func isDirectAnnouncement(n ast.Node) bool {
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return false
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	return ok && method.Sel.Name == "Announce" && len(call.Args) == 2
}

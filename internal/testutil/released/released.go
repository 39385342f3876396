// Package released builds the releases of cartd from the Git history, for tests that check compatibility with them.
package released

import (
	"bytes"
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

// Release is a released commit.
type Release struct {
	Version string
	Commit  string
	MaxWire int // the newest version of the replication protocol that it speaks

	// Toolchain is the version of Go that the release was made with, which the go command downloads. A release can behave
	// differently with a later one: with Go 1.27, those up to 0.10.0 cannot read their own sales files.
	Toolchain string
}

const (
	go126 = "go1.26.8"
	go127 = "go1.27.5"
)

var (
	// First supports only guest carts.
	First = Release{Version: "0.1.0", Commit: "835a449", MaxWire: 1, Toolchain: go126}
	// Second adds customers, checkout and webhooks.
	Second = Release{Version: "0.2.0", Commit: "93647b8", MaxWire: 3, Toolchain: go126}
	// Third adds quotes, totals, payment attempts and the change log.
	Third = Release{Version: "0.3.0", Commit: "e1988ca", MaxWire: 4, Toolchain: go126}
	// Fourth adds holds, selections, quote ids, the search by email and the custom elements.
	Fourth = Release{Version: "0.4.0", Commit: "b3fa6d2", MaxWire: 5, Toolchain: go126}
	// Fifth adds zones, availability, the search by a payment's reference, quote ids that cover codes, and queued files.
	Fifth = Release{Version: "0.5.0", Commit: "5c6cc4a", MaxWire: 6, Toolchain: go126}
	// Sixth adds the payment endpoint, shopping agents, and searches for a cart during a database outage.
	Sixth = Release{Version: "0.6.0", Commit: "59b1bdc", MaxWire: 7, Toolchain: go126}
	// Seventh adds direct debits, the list of tasks, the products fallback, and the choice among PostgreSQL servers.
	Seventh = Release{Version: "0.7.0", Commit: "9fa65f6", MaxWire: 7, Toolchain: go126}
	// Eighth adds the origins of native apps, a fixed limit on quotes, and the report of a copied ledger.
	Eighth = Release{Version: "0.8.0", Commit: "86191f6", MaxWire: 7, Toolchain: go126}
	// Ninth adds the rejection of edits at full memory, and its report.
	Ninth = Release{Version: "0.9.0", Commit: "19c0d6d", MaxWire: 7, Toolchain: go126}
	// Tenth adds the fingerprint in cartd.db and the count of late orders, and turns overload protection on.
	Tenth = Release{Version: "0.10.0", Commit: "7896022", MaxWire: 7, Toolchain: go126}
	// Eleventh is the first release that was built with Go 1.27.
	Eleventh = Release{Version: "0.11.0", Commit: "de443c6", MaxWire: 7, Toolchain: go127}
	// Twelfth adds MCP 2026-07-28, queued deletions and a sale's country, and replaces unsafe defaults.
	Twelfth = Release{Version: "0.12.0", Commit: "cc22f60", MaxWire: 8, Toolchain: go127}
	// All lists the releases, oldest first.
	All = []Release{First, Second, Third, Fourth, Fifth, Sixth, Seventh, Eighth, Ninth, Tenth, Eleventh, Twelfth}
)

// Latest returns the newest release, which is the one before this build.
func Latest() Release { return All[len(All)-1] }

// Name returns the version as the name of a subtest. That of the latest release ends in "-latest", so that the gate can
// select it.
func (r Release) Name() string {
	if r == Latest() {
		return r.Version + "-latest"
	}
	return r.Version
}

// Since returns r and all later releases.
func Since(r Release) []Release { return All[slices.Index(All, r):] }

// Sources returns a directory with the release's sources. It fails the test if the Git history lacks the commit.
func (r Release) Sources(tb testing.TB) string {
	tb.Helper()
	return r.cached(tb, "src", func(dir string) {
		if out, err := exec.Command("git", "cat-file", "-e", r.Commit+"^{commit}").CombinedOutput(); err != nil {
			tb.Fatalf("the Git history lacks the released commit %s; run git fetch --unshallow: %v %s", r.Commit, err, out)
		}
		root := output(tb, ".", "git", "rev-parse", "--show-toplevel")
		output(tb, root, "git", "archive", "--prefix", "src/", "--output", filepath.Join(dir, "src.tar"), r.Commit)
		output(tb, dir, "tar", "-xf", "src.tar")
	})
}

// building prevents parallel tests from building the same release concurrently.
var building sync.Mutex

// Program returns the path of the release's cartd binary.
func (r Release) Program(tb testing.TB) string {
	tb.Helper()
	return r.build(tb, "cartd")
}

// Cartload returns the path of the release's cartload binary.
func (r Release) Cartload(tb testing.TB) string {
	tb.Helper()
	return r.build(tb, "cartload")
}

// DebianPackage returns the path of the package that the release's own make dist builds for amd64.
func (r Release) DebianPackage(tb testing.TB) string {
	tb.Helper()
	return r.dist(tb, "cartd_"+r.Version+"_linux_amd64.deb")
}

// Image returns the directory of the OCI image that the release's own make dist builds for amd64.
func (r Release) Image(tb testing.TB) string {
	tb.Helper()
	return r.dist(tb, "image")
}

func (r Release) dist(tb testing.TB, name string) string {
	tb.Helper()
	return r.cached(tb, name, func(dir string) {
		clone := tb.TempDir()
		root := output(tb, ".", "git", "rev-parse", "--show-toplevel")
		output(tb, clone, "git", "clone", "--shared", "--no-checkout", root, ".")
		output(tb, clone, "git", "checkout", r.Commit)
		output(tb, clone, "env", "GOTOOLCHAIN="+r.Toolchain, "deploy/package/dist", "v"+r.Version, dir, "amd64")
	})
}

func (r Release) build(tb testing.TB, program string) string {
	tb.Helper()
	building.Lock()
	defer building.Unlock()
	return r.cached(tb, program, func(dir string) {
		output(tb, r.Sources(tb), "env", "GOTOOLCHAIN="+r.Toolchain, "go", "build", "-buildvcs=false", "-o", dir, "./cmd/"+program)
	})
}

// cached returns the path of name in the cache that make released also uses. If the entry is missing, create builds it in a
// temporary directory, so that a concurrent test never sees a partial entry.
func (r Release) cached(tb testing.TB, name string, create func(dir string)) string {
	tb.Helper()
	cache := os.Getenv("RELEASED_BIN")
	if cache == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			tb.Fatal(err)
		}
		cache = filepath.Join(user, "cartd-released")
	}
	path := filepath.Join(cache, r.Commit, name)
	if _, err := os.Stat(path); err == nil {
		return path
	}
	tmpDir := path + "." + rand.Text()
	if err := os.MkdirAll(tmpDir, 0o755); err != nil {
		tb.Fatal(err)
	}
	defer os.RemoveAll(tmpDir) //nolint:errcheck // what is left in a cache does no harm
	create(tmpDir)
	if err := os.Rename(filepath.Join(tmpDir, name), path); err != nil && !os.IsExist(err) { // another test may have been faster
		tb.Fatal(err)
	}
	return path
}

// output runs a command in dir and returns its trimmed standard output.
func output(tb testing.TB, dir, name string, args ...string) string {
	tb.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(tb.Context(), name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		tb.Fatalf("%v: %v\n%s", cmd, err, &stderr)
	}
	return string(bytes.TrimSpace(out))
}

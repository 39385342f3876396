package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/gossip/replication"
	"cartd/internal/testutil"
	"cartd/internal/testutil/released"
)

const versionPattern = `(\d+\.\d+\.\d+)`

// captures returns the first group of each match of pattern, in which ^ and $ match at every line.
func captures(text, pattern string) (found []string) {
	for _, m := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	return found
}

// nextVersion returns the version that this checkout will be released as.
func nextVersion(t *testing.T) string {
	t.Helper()
	found := captures(testutil.ReadFile(t, "CHANGELOG.md"), `^## `+versionPattern+` \(unreleased\)$`)
	if len(found) != 1 {
		t.Fatalf("the changelog has the unreleased versions %q, want exactly one", found)
	}
	return found[0]
}

func TestVersionsAgree(t *testing.T) {
	const npmPackage = `"name": "cartd-client",\s+"version": "(.*)"`
	want := nextVersion(t)
	for file, pattern := range map[string]string{
		"CONTRIBUTING.md":                   `\bv` + versionPattern,
		"docs/install.md":                   `(?:\bv|cartd_)` + versionPattern,
		"deploy/helm/cartd/Chart.yaml":      `^(?:version|appVersion): "?([^"\n]*)`,
		"package.json":                      npmPackage,
		"clients/js/package.json":           npmPackage,
		"clients/js/package-lock.json":      npmPackage,
		"examples/nextjs/package-lock.json": npmPackage,
	} {
		got := slices.Compact(captures(testutil.ReadFile(t, file), pattern))
		if !slices.Equal(got, []string{want}) {
			t.Errorf("%s has the versions %q, want only %s, as in the changelog", file, got, want)
		}
	}
}

func TestChangelogListsEveryRelease(t *testing.T) {
	next := nextVersion(t)
	want := []string{next + " (unreleased)"}
	for _, r := range slices.Backward(released.All) {
		if r.Version == next {
			t.Errorf("%s is already released", next)
		}
		want = append(want, fmt.Sprintf("%s (commit %s)", r.Version, r.Commit))
	}
	if got := captures(testutil.ReadFile(t, "CHANGELOG.md"), `^## (.*)`); !slices.Equal(got, want) {
		t.Errorf("got the releases %q, want %q", got, want)
	}
}

// TestChangelogSections checks the newest release. The pages on upgrading have the steps for older ones.
func TestChangelogSections(t *testing.T) {
	newest := strings.Split(testutil.ReadFile(t, "CHANGELOG.md"), "\n## ")[1]
	want := []string{"Highlights", "Cannot be undone", "Action needed"}
	got := captures(newest, `^### (.*)`)
	if len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
		t.Errorf("the newest release has the sections %q, want %q first", got, want)
	}
}

// TestProtocolTable checks that each release that raised the protocol version is listed beside that version.
func TestProtocolTable(t *testing.T) {
	next := released.Release{Version: nextVersion(t), MaxWire: replication.MaxWire}
	var want []string
	newest := 0
	for _, r := range append(slices.Clone(released.All), next) {
		if r.MaxWire > newest {
			newest = r.MaxWire
			want = append(want, fmt.Sprintf("%d | %s", r.MaxWire, r.Version))
		}
	}
	if got := captures(testutil.ReadFile(t, "docs/formats.md"), `^\| (\d+ \| [^|]+) \|`); !slices.Equal(got, want) {
		t.Errorf("docs/formats.md has the protocol versions %q, want %q", got, want)
	}
}

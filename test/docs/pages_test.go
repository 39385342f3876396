package main

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/released"
)

const benchmarks = "test/bench/README.md"

// manualPages returns the paths of the manual's Markdown files.
func manualPages(t *testing.T) (all []string) {
	t.Helper()
	for _, pattern := range []string{
		"*.md", "docs/*.md", "docs/reference/*.md", "clients/js/*.md", "clients/js/docs/*.md", "examples/*/*.md", "test/bench/*.md",
	} {
		pages, err := fs.Glob(os.DirFS(repository), pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("no pages match %s: %v", pattern, err)
		}
		all = append(all, pages...)
	}
	return all
}

// TestAnchorsAreNeeded allows an HTML anchor only if a release links to it, and no heading has the same anchor.
func TestAnchorsAreNeeded(t *testing.T) {
	for _, page := range manualPages(t) {
		text := testutil.ReadFile(t, page)
		prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(text, ""), "")
		headings := anchors(htmlAnchor.ReplaceAllString(text, ""))
		for _, m := range htmlAnchor.FindAllStringSubmatch(prose, -1) {
			anchor := m[1]
			inAlert := page == runbook && slices.Contains(releasedAlertAnchors, anchor)
			inMessage := slices.Contains(releasedMessageLinks, page+"#"+anchor)
			isLinked := inAlert || inMessage
			if !isLinked || slices.Contains(headings, anchor) {
				t.Errorf("%s: no released link needs %s; remove it, and link to a heading", page, m[0])
			}
		}
	}
}

// TestOnlyHistoryNamesOlderReleases keeps the other pages about the current release. A benchmark names its baseline.
func TestOnlyHistoryNamesOlderReleases(t *testing.T) {
	history := []string{"CHANGELOG.md", "docs/formats.md", upgradingPage, olderReleasesPage, benchmarks}
	dottedNumber := regexp.MustCompile(`\d+(\.\d+)+`) // matches a whole IP address, and so no version within one
	for _, page := range manualPages(t) {
		if slices.Contains(history, page) {
			continue
		}
		for i, line := range strings.Split(testutil.ReadFile(t, page), "\n") {
			numbers := dottedNumber.FindAllString(line, -1)
			for _, r := range released.All {
				if slices.Contains(numbers, r.Version) {
					t.Errorf("%s:%d names the release %s; only %s may", page, i+1, r.Version, strings.Join(history, ", "))
				}
			}
		}
	}
}

// A figure "against the latest release" silently becomes wrong at the next release.
func TestComparisonsNameTheirRelease(t *testing.T) {
	relative := regexp.MustCompile(`(?im)^\|.*((latest|last|previous) release|this build).*$`)
	for _, page := range []string{benchmarks, "docs/performance.md"} {
		for _, row := range relative.FindAllString(testutil.ReadFile(t, page), -1) {
			t.Errorf("%s: name the release in this row: %s", page, row)
		}
	}
}

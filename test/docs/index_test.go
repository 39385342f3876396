package main

import (
	"io/fs"
	"os"
	"slices"
	"testing"

	"cartd/internal/testutil"
)

const indexPage = "docs/README.md"

func TestIndexListsEveryPage(t *testing.T) {
	listed := links(indexPage, testutil.ReadFile(t, indexPage))
	for _, pattern := range []string{"docs/*.md", "docs/reference/*.md", "clients/js/docs/*.md"} {
		pages, err := fs.Glob(os.DirFS(repository), pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("no pages match %s: %v", pattern, err)
		}
		for _, page := range pages {
			if page != indexPage && !slices.Contains(listed, page) {
				t.Errorf("%s does not list %s", indexPage, page)
			}
		}
	}
}

// TestReadmeLinksToEverySection keeps each page within two clicks of the README.
func TestReadmeLinksToEverySection(t *testing.T) {
	linked := links("README.md", testutil.ReadFile(t, "README.md"))
	sections := anchors(testutil.ReadFile(t, indexPage))[1:] // the first is the title
	for _, section := range sections {
		if target := indexPage + "#" + section; !slices.Contains(linked, target) {
			t.Errorf("README.md does not link to %s", target)
		}
	}
}

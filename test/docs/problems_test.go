package main

import (
	"regexp"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

// TestEvery503IsExplained requires a table row that links to the runbook, for each problem type with status 503.
func TestEvery503IsExplained(t *testing.T) {
	const errorsPage = "docs/api-rules.md"
	page := testutil.ReadFile(t, errorsPage)
	declaration := regexp.MustCompile(`"([a-z-]+)", http\.StatusServiceUnavailable`)
	kinds := declaration.FindAllStringSubmatch(testutil.ReadFile(t, "api/problems.go"), -1)
	if len(kinds) == 0 {
		t.Fatal("found no problem type with status 503")
	}
	for _, kind := range kinds {
		name := kind[1]
		_, rest, _ := strings.Cut(page, "\n| `"+name+"` |")
		row, _, _ := strings.Cut(rest, "\n")
		if !strings.Contains(row, "](operations.md#") {
			t.Errorf("%s has no row for %s that links to the runbook", errorsPage, name)
		}
	}
}

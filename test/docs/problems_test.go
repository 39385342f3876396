package main

import (
	"regexp"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

// TestEvery503IsExplained requires a table row, and a section that links to the runbook, for each problem type with status 503.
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
		if !strings.Contains(page, "\n| [`"+name+"`](#"+name+") |") {
			t.Errorf("%s has no table row for %s", errorsPage, name)
		}
		_, rest, _ := strings.Cut(page, "\n### `"+name+"`\n")
		section, _, _ := strings.Cut(rest, "\n#")
		if !strings.Contains(section, "](operations.md#") {
			t.Errorf("%s has no section for %s that links to the runbook", errorsPage, name)
		}
	}
}

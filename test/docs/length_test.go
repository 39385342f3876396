package main

import (
	"bytes"
	"io/fs"
	"os"
	"testing"
)

func TestLength(t *testing.T) {
	const maxReadme, maxManual = 150, 2800
	if n := countLines(t, "README.md"); n > maxReadme {
		t.Errorf("README.md has %d lines, more than %d", n, maxReadme)
	}
	if n := countLines(t, "*.md") + countLines(t, "docs/*.md") - countLines(t, configuration); n > maxManual {
		t.Errorf("the pages without %s have %d lines, more than %d", configuration, n, maxManual)
	}
}

func countLines(t *testing.T, pattern string) (lines int) {
	t.Helper()
	names, err := fs.Glob(os.DirFS(repository), pattern)
	if err != nil || len(names) == 0 {
		t.Fatalf("nothing matches %s: %v", pattern, err)
	}
	for _, name := range names {
		text, err := os.ReadFile(repository + name)
		if err != nil {
			t.Fatal(err)
		}
		lines += bytes.Count(text, []byte("\n"))
	}
	return lines
}

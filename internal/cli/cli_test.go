package cli

import (
	"strings"
	"testing"
)

func TestVersionFlag(t *testing.T) {
	_, want, _ := cartd(t, "version")
	if code, got, _ := cartd(t, "--version"); code != 0 || got != want || !strings.HasPrefix(got, "cartd "+version()) {
		t.Errorf("--version: got exit code %d and %q, want 0 and %q", code, got, want)
	}
	if code, _, output := cartd(t, "--verzion"); code != 2 || !strings.Contains(output, "did you mean --version?") {
		t.Errorf("exit code %d: %s", code, output)
	}
}

func TestHelpListsCompletion(t *testing.T) {
	if _, help, _ := cartd(t); !strings.Contains(help, "\n  completion ") || strings.Contains(help, "__") {
		t.Error(help)
	}
}

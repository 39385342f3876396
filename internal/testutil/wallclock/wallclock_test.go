//go:build unix

package wallclock

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil"
)

func TestBuildNeedsNoTrimpath(t *testing.T) {
	testutil.SkipUnlessRelease(t) // a first run compiles part of the standard library
	t.Setenv("GOFLAGS", strings.ReplaceAll(os.Getenv("GOFLAGS"), "-trimpath", ""))
	dir := t.TempDir()
	binary, clock := filepath.Join(dir, "now"), filepath.Join(dir, "clock")
	const ahead = 1000 * time.Hour
	if err := errors.Join(Build(t.Context(), "testdata/now", binary), Set(clock, ahead)); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), binary)
	cmd.Env = []string{Variable + "=" + clock}
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	var now time.Time
	if err := now.UnmarshalText(out); err != nil {
		t.Fatal(err)
	}
	if got := time.Until(now).Round(time.Hour); got != ahead {
		t.Errorf("the program's clock is %v ahead, want %v", got, ahead)
	}
}

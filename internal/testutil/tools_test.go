package testutil

import (
	"fmt"
	"strings"
	"testing"
)

type recorder struct {
	testing.TB
	failed, skipped string
}

func (r *recorder) Fatal(args ...any) { r.failed = fmt.Sprint(args...) }
func (r *recorder) Skip(args ...any)  { r.skipped = fmt.Sprint(args...) }

func TestMissingToolSkipsOnlyInTheDefaultTier(t *testing.T) {
	r := &recorder{TB: t}
	Tool(r, "no-such-tool")
	want, other := r.skipped, r.failed
	if Long() {
		want, other = r.failed, r.skipped
	}
	if !strings.Contains(want, "no-such-tool is not installed") || other != "" {
		t.Errorf("Long() = %v: failed with %q, skipped with %q", Long(), r.failed, r.skipped)
	}
}

package main

import (
	"bytes"
	"regexp"
	"testing"

	"cartd/internal/testutil"
)

func TestCalibrate(t *testing.T) {
	testutil.SkipUnlessLong(t)
	var out bytes.Buffer
	if code := run(t.Context(), []string{"calibrate", "--duration", "300ms", "-c", "4"}, &out, &out); code != exitOK {
		t.Fatalf("exit code %d: %s", code, &out)
	}
	for _, want := range []string{`maximum rate +[1-9]`, `half the maximum +[1-9]`, `1,000 per second +[1-9]`, `latency on this machine is \d+\.\d+ ms`} {
		if !regexp.MustCompile(want).Match(out.Bytes()) {
			t.Errorf("no %s in %s", want, &out)
		}
	}
}

package main

import (
	"bytes"
	"strings"
	"testing"

	"cartd/internal/cartload/result"
)

func TestRateNote(t *testing.T) {
	const remedy = "To measure their throughput, "
	closed := func(r *result.Result) { r.Closed = true }
	failing := func(r *result.Result) { r.Answered-- }
	stopped := func(r *result.Result) { r.Stopped = "interrupted" }
	replayed := func(r *result.Result) { r.Replay = new(result.Replay) }
	keptUp, fellBehind := writeResult(t, 1, 30, 10, nil), writeResult(t, 2, 30, 200, nil)

	for _, tt := range []struct {
		name string
		args []string
		want string // the remedy, or empty for no note
	}{
		{"the servers kept up", []string{"merge", keptUp}, "use --closed"},
		{"the servers fell behind", []string{"merge", fellBehind}, ""},
		{"a backlog in a short load", []string{"merge", writeResult(t, 1, 1, 30, nil)}, ""},
		{"a request failed", []string{"merge", writeResult(t, 1, 30, 10, failing)}, ""},
		{"the load stopped early", []string{"merge", writeResult(t, 1, 30, 10, stopped)}, ""},
		{"closed loop", []string{"merge", writeResult(t, 1, 30, 10, closed)}, ""},
		{"both sides kept up", []string{"compare", keptUp, writeResult(t, 3, 30, 10, nil)}, "use --closed"},
		{"one side fell behind", []string{"compare", keptUp, fellBehind}, ""},
		{"replays", []string{"compare", writeResult(t, 1, 30, 10, replayed), writeResult(t, 3, 30, 10, replayed)}, "omit --rate"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var out bytes.Buffer
			if code := run(t.Context(), tt.args, &out, &out); code != exitOK {
				t.Fatalf("exit code %d: %s", code, &out)
			}
			_, got, _ := strings.Cut(out.String(), remedy)
			got, _, _ = strings.Cut(got, ".")
			if got != tt.want {
				t.Errorf("got the remedy %q, want %q: %s", got, tt.want, &out)
			}
		})
	}
}

func TestRateNoteAfterRounds(t *testing.T) {
	rounds, err := result.Read(writeResult(t, 1, 30, 10, nil))
	if err != nil {
		t.Fatal(err)
	}
	p := plan{runFlags: new(runFlags)}
	var out bytes.Buffer
	if err := p.finishRounds(rounds, nil, &out); err != nil || !strings.Contains(out.String(), "use --closed") {
		t.Errorf("got %v and %q, want the note", err, &out)
	}
}

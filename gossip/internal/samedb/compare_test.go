package samedb

import (
	"bytes"
	"context"
	"io"
	"maps"
	"testing"
)

// Whenever one database returns to an earlier state during a comparison, it must not look like two.
func TestRollbackIsNoDifference(t *testing.T) {
	const steps = 4 // two writes, then two reads
	for firstReader := range 2 {
		for before := range steps {
			for to := range before + 1 {
				var history []map[int]bool
				var seen [2]sighting
				stored := make(map[int]bool)
				for step := range steps {
					history = append(history, maps.Clone(stored))
					if step == before {
						stored = history[to]
					}
					if step < 2 {
						stored[step] = true
						continue
					}
					node := (step + firstReader) % 2
					seen[node] = sighting{Own: stored[node], Other: stored[1-node]}
				}
				if judge(seen[0], seen[1]) == Different {
					t.Errorf("a rollback from step %d to step %d looks like two databases", before, to)
				}
			}
		}
	}
}

// ownProbesOnly is a database that no other node uses.
type ownProbesOnly struct{}

func (ownProbesOnly) WriteProbe(context.Context, int64) error { return nil }

func (ownProbesOnly) FindProbes(context.Context, int64, int64) (hasOwn, hasOther bool, err error) {
	return true, false, nil
}

// The databases differ exactly if the peer has written a probe, and has found only that one.
func FuzzCompare(f *testing.F) {
	for _, sighting := range []string{"", "\x01", "\x00\x00", "\x00\x01", "\x01\x00", "\x01\x01"} {
		f.Add([]byte("12345678\x01" + sighting))
		f.Add(append(make([]byte, 9), sighting...))
	}
	f.Fuzz(func(t *testing.T, sent []byte) {
		conn := struct {
			io.Reader
			io.Writer
		}{bytes.NewReader(sent), io.Discard}
		result, err := Compare(t.Context(), conn, ownProbesOnly{}, Newcomer)
		want := Unknown
		if len(sent) >= 11 && [8]byte(sent) != [8]byte{} {
			want = OneWay
			if sent[9] != 0 && sent[10] == 0 {
				want = Different
			}
		}
		if result.Verdict != want {
			t.Errorf("got the verdict %d (%v), want %d", result.Verdict, err, want)
		}
	})
}

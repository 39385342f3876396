package node

import (
	"log/slog"
	"testing"
)

func TestStreamsLeaveConnectionsFree(t *testing.T) {
	public := Defaults().Public
	for connections, want := range map[int]int{1: 1, 768: 691, 10_000: 9000, 10_001: 10_000, public.MaxConnections: 10_000} {
		if got := public.streamsWithin(connections, slog.New(slog.DiscardHandler)); got != want {
			t.Errorf("%d connections allow %d streams, want %d", connections, got, want)
		}
	}
}

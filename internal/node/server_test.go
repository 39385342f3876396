package node

import (
	"log/slog"
	"net/http"
	"slices"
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

func TestManyShortHeadersAreAccepted(t *testing.T) {
	n := mustStart(t, standaloneConfig(t))

	for _, url := range []string{"http://" + n.Addr().String() + "/readyz", "http://" + n.AdminAddr().String() + "/readyz"} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		mustSucceed(t, err)
		request.Header["Cookie"] = slices.Repeat([]string{"a=1"}, 2*http.DefaultMaxHeaderValueCount)
		request.Close = true

		response, err := http.DefaultClient.Do(request)
		mustSucceed(t, err)
		mustSucceed(t, response.Body.Close())

		if response.StatusCode != http.StatusOK {
			t.Errorf("GET %s: got %s, want 200", url, response.Status)
		}
	}
}

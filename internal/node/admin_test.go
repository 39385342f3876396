package node

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"cartd/internal/testutil"
)

// TestProfiles checks that a profile may take longer than the server's timeouts, and that the command line is not
// served.
func TestProfiles(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	server := httptest.NewUnstartedServer(pprofHandler())
	server.Config.ReadTimeout, server.Config.WriteTimeout = 1500*time.Millisecond, 1500*time.Millisecond
	server.Start()
	defer server.Close()
	for path, want := range map[string]int{
		"":                   http.StatusOK,
		"heap":               http.StatusOK,
		"profile?seconds=2":  http.StatusOK,
		"trace?seconds=0.01": http.StatusOK,
		"cmdline":            http.StatusNotFound,
	} {
		response, err := http.Get(server.URL + "/debug/pprof/" + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || response.StatusCode != want || len(body) == 0 {
			t.Errorf("%s: %d, %d bytes, %v", path, response.StatusCode, len(body), err)
		}
	}
}

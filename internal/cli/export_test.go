package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestExportThatIsCutOffPrintsNothing(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"carts":[],"removed_line_items":[],"checkouts":[{"id":"first"}`)
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}))
	defer server.Close()

	for _, command := range []string{"customers export ada", "guests export ada@shop.example --yes"} {
		code, stdout, stderr := cartd(t, strings.Fields(command+" --url "+server.URL)...)
		if code == 0 || stdout != "" {
			t.Errorf("%s: got code %d, output %q and errors %q", command, code, stdout, stderr)
		}
	}
}

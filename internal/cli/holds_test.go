package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestHoldsShow(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"key":%q,"sold":7,"pending":2}`, r.URL.Path+" "+r.URL.Query().Get("key"))
	}))
	defer server.Close()
	code, stdout, stderr := cartd(t, "holds", "show", "sku:A&B #1", "--url", server.URL)
	if want := "key      /v1/holds sku:A&B #1\nsold     7\npending  2\n"; code != 0 || stdout != want {
		t.Errorf("got exit code %d and\n%s%swant\n%s", code, stdout, stderr, want)
	}
	if code, _, _ := cartd(t, "holds", "show", "--url", server.URL); code != 2 {
		t.Errorf("without a key: got exit code %d, want 2", code)
	}
}

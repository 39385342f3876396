package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestCartsListReportsIncompleteList(t *testing.T) {
	var rejected atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("cursor") {
			fmt.Fprint(w, `{"carts":[{"id":"first"}],"next_cursor":"more"}`)
			return
		}
		rejected.Add(1)
		w.Header().Set("Retry-After", "0")
		http.Error(w, `{"type":"/problems/cart-unavailable","detail":"The store is away."}`, http.StatusServiceUnavailable)
	}))
	defer node.Close()
	code, listed, output := cartd(t, "carts", "list", "--url", node.URL)
	if code != 1 || !strings.Contains(listed, "first") || !strings.Contains(output, "incomplete: The store is away") || rejected.Load() != apiAttempts {
		t.Errorf("exit code %d after %d attempts: %s%s", code, rejected.Load(), listed, output)
	}
}

func TestOutputEscapesControlCharacters(t *testing.T) {
	const text, want = "<é\x1b[2J\u009b\u202e\u2028\n\t🙂", `<é\u001b[2J\u009b\u202e\u2028\n\t🙂`
	if got := printable(text); got != want {
		t.Errorf("%q", got)
	}
	encoded, _ := json.Marshal(text) // cannot fail for a string
	var out strings.Builder
	var back string
	if err := errors.Join(printJSON(&out, encoded, " "), json.Unmarshal([]byte(out.String()), &back)); err != nil || back != text || strings.ContainsAny(out.String(), "\u009b\u202e") {
		t.Errorf("%q: %v", &out, err)
	}
}

func TestUnreachableAPINamesTheFlag(t *testing.T) {
	gone := httptest.NewServer(nil)
	gone.Close()
	code, _, output := cartd(t, "holds", "list", "--url", gone.URL)
	if code != 1 || !strings.Contains(output, "; set --url to") {
		t.Errorf("got exit code %d and %q, want 1 and a hint at --url", code, output)
	}
}

package cli

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"
)

// A script that is started from a terminal inherits it, and must not stop at a question.
func TestErasingACustomerAsksNoQuestion(t *testing.T) {
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Skip("cannot open a terminal:", err)
	}
	defer terminal.Close()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			fmt.Fprint(w, `{"undelivered_checkout_ids":["unsent"]}`)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}))
	defer server.Close()

	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var stdout, stderr strings.Builder
	code := runWithStreams(ctx, []string{"customers", "erase", "ada", "--url", server.URL}, nil, terminal, &stdout, &stderr)
	if code != 0 || stdout.String() != "ada is erased\n" {
		t.Errorf("exit code %d: %s%s", code, &stdout, &stderr)
	}
}

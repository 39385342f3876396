package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestEraseCommands(t *testing.T) {
	const id = "p3Xk0mJ1RZ6uYw8dTq2LbA"
	for _, test := range []struct {
		args, effect, request, output string
		code                          int
	}{
		{"customers erase ada", "erased", "DELETE /v1/customers/ada", "ada is erased", 0},
		{"customers erase ada", "nothing-found", "DELETE /v1/customers/ada", "no cart or checkout was found", 0},
		{"customers erase ada --erase-options", "", "DELETE /v1/customers/ada?erase_options=true", "too old", 1},
		{"checkouts erase --erase-options " + id, "", "POST /v1/checkouts/" + id + "/erase?erase_options=true", "is erased", 0},
	} {
		var request string
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			request = r.Method + " " + r.RequestURI
			if r.Method == http.MethodDelete {
				w.Header().Set("Cart-Erasure", test.effect)
				w.WriteHeader(http.StatusNoContent)
			}
		}))
		code, stdout, stderr := cartd(t, strings.Fields(test.args+" --url "+server.URL)...)
		server.Close()
		if code != test.code || request != test.request || !strings.Contains(stdout+stderr, test.output) {
			t.Errorf("%s: sent %s and exited with %d: %s%s", test.args, request, code, stdout, stderr)
		}
	}
}

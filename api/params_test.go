package api

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// The router sees the escaped path only if its escapes are unusual, as that of a slash is.
func TestPathParametersAreUnescapedOnce(t *testing.T) {
	m := openFullShop(t)
	for escaped, want := range map[string]string{
		"A%2FB":      "A/B",
		"10%25":      "10%",
		"A%252FB":    "A%2FB",
		"A%252F%2FB": "A%2F/B",
		"%41+B,C":    "A+B,C",
	} {
		c := m.cartScene()
		code := c.path + "/discount-codes/" + escaped
		if got := m.do("PUT", code, "", c.credentials...).want(200).cart().DiscountCodes; !slices.Contains(got, want) {
			t.Errorf("%s: got the codes %q, want %q", escaped, got, want)
		}
		if got := m.do("DELETE", code, "", c.credentials...).want(200).cart().DiscountCodes; slices.Contains(got, want) {
			t.Errorf("%s: the code %q was not removed", escaped, want)
		}
		m.do("GET", "/v1/customers/"+escaped, "", m.admin...).want(200).wantContains(`"customer_id":"` + want + `"`)
	}
}

func TestEmptyPathParameterIsRejected(t *testing.T) {
	m := openFullShop(t)
	for _, path := range []string{"/v1/carts//operations", "/v1/checkouts//cancel"} {
		w := httptest.NewRecorder()
		m.handler.ServeHTTP(w, httptest.NewRequest("POST", path, nil))
		if w.Code != 400 || !strings.Contains(w.Body.String(), "is empty") {
			t.Errorf("%s: got %d %s, want 400", path, w.Code, w.Body)
		}
	}
}

package web

import (
	"net/http"
	"net/url"
	"strings"
)

// elementsPage is the path of the page on which a --dev node shows the custom elements.
const elementsPage = "/elements"

// elementsPolicy lets that page post its checkout.
var elementsPolicy = strings.Replace(policy, "form-action 'none'", "form-action 'self'", 1)

// elementsAsset returns the name of the embedded file for a path that shops' own pages load, or "" for any other path.
// Shops host copies of the script, so these paths and the formats of the files must not change.
func elementsAsset(path string) string {
	switch path {
	case "/cartd.js":
		return "/vendor/cartd.js"
	case "/cartd-data/addresses.json":
		return "/vendor/addresses.json"
	case "/cartd-data/postal-codes.json":
		return "/vendor/postal-codes.json"
	}
	if name, ok := strings.CutPrefix(path, "/cartd-data/"); ok {
		return "/languages/" + name
	}
	return ""
}

// withSamplePayment serves the checkout-url that elementsPage has without a test bank. It only hands the checkout's id back
// to that page, which stands in for the shop's back end.
func withSamplePayment(next http.Handler) http.Handler {
	const maxForm = 64 << 10
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost || r.URL.Path != elementsPage+"/pay" {
			next.ServeHTTP(w, r)
			return
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxForm)
		query := url.Values{"checkout": {r.PostFormValue("checkout_id")}, "language": {r.PostFormValue("language")}}
		http.Redirect(w, r, elementsPage+"?"+query.Encode(), http.StatusSeeOther)
	})
}

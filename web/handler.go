package web

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"cartd/internal/base/accept"
)

// Options configures the web UI.
type Options struct {
	// Demo adds the views that need the demo's API.
	Demo bool
	// Prices indicates that callers may set prices, as with --dev. The page then also offers login and checkout.
	Prices bool
	// SampleShop indicates that the nodes use the sample shop. The page then sends that shop's SKUs, without prices.
	SampleShop bool
	// TestBank indicates that the sample shop takes payments. The page of the custom elements then pays at its test bank.
	TestBank bool
	// BackOffice adds the page for support staff at /back-office. With Prices, that page asks for no API key, and the
	// shop links to it.
	BackOffice bool
}

// policy is the Content-Security-Policy of the web UI. It allows only same-origin scripts, styles and requests.
const policy = docsPolicy + "; require-trusted-types-for 'script'"

// docsPolicy is the Content-Security-Policy of the API documentation. It does not require Trusted Types, because
// Swagger UI inserts descriptions as HTML after sanitizing them itself.
const docsPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// officeScript is the entry point of the back office page.
const officeScript = "/office.js"

// view is a rendered page with its Content-Security-Policy.
type view struct {
	*content
	policy string
}

// Handler returns a handler that serves the pages and their assets. It passes requests for all other paths to next.
func Handler(o Options, next http.Handler) http.Handler {
	script := "/app.js"
	if o.Demo {
		script = "/demo.js"
	}
	page := sync.OnceValue(func() view { return embedded().page(o, script, policy) })
	views := map[string]func() view{"/": page}
	if o.Demo {
		for _, path := range []string{"/login", "/race", "/map", "/load", "/tour"} {
			views[path] = page
		}
	} else {
		views["/docs"] = sync.OnceValue(func() view { return docs().page(o, "/docs.js", docsPolicy) })
	}
	if o.BackOffice {
		views["/back-office"] = sync.OnceValue(func() view { return embedded().page(o, officeScript, policy) })
	}
	if o.Prices && !o.Demo {
		views[elementsPage] = sync.OnceValue(func() view { return embedded().page(o, "/elements.js", elementsPolicy) })
		next = withSamplePayment(next)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		public := elementsAsset(r.URL.Path)
		page := views[r.URL.Path]
		var asset *content
		switch {
		case page != nil:
		case public != "" && !o.Demo:
			asset = embedded().assets[embedded().base+public]
		case strings.HasPrefix(r.URL.Path, "/ui/"):
			asset = embedded().assets[r.URL.Path]
		case strings.HasPrefix(r.URL.Path, "/docs/") && !o.Demo:
			asset = docs().assets[r.URL.Path]
		}
		switch header := w.Header(); {
		case page == nil && asset == nil: // includes assets of another cartd version
			next.ServeHTTP(w, r)
		case r.Method != http.MethodGet && r.Method != http.MethodHead:
			methodNotAllowed(w, r)
		case page != nil:
			v := page()
			header.Set("Cache-Control", "no-cache")
			header.Set("Content-Security-Policy", v.policy)
			header.Set("Cross-Origin-Opener-Policy", "same-origin")
			header.Set("Referrer-Policy", "no-referrer")
			v.serve(w, r)
		case public != "":
			// Any origin may load these files, so that caches need only one copy. The API still checks the origin.
			header.Set("Access-Control-Allow-Origin", "*")
			header.Set("Cache-Control", "public, max-age=600, stale-while-revalidate=86400")
			asset.serve(w, r)
		default:
			header.Set("Cache-Control", "public, max-age=31536000, immutable")
			asset.serve(w, r)
		}
	})
}

// page renders index.html for o, with script as its entry point.
func (s *site) page(o Options, script, policy string) view {
	var text bytes.Buffer
	err := s.index.Execute(&text, struct {
		Options
		IsOffice bool
		Base     string
		Modules  []string
	}{o, script == officeScript, s.base, s.modules(script)})
	if err != nil {
		panic(err) // unreachable: tests render the template with all options
	}
	return view{newContent("text/html; charset=utf-8", text.Bytes()), policy}
}

func (c *content) serve(w http.ResponseWriter, r *http.Request) {
	header, text := w.Header(), c.plain
	header.Set("Content-Type", c.contentType)
	header.Set("Etag", c.tag)
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Vary", "Accept-Encoding")
	if accept.Gzip(r.Header) {
		text = c.zipped
		header.Set("Content-Encoding", "gzip")
	}
	header.Set("Content-Length", strconv.Itoa(len(text))) // ServeContent omits it if Content-Encoding is set
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(text))
}

// methodNotAllowed writes the same 405 problem as the API.
func methodNotAllowed(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Allow", "GET, HEAD")
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(http.StatusMethodNotAllowed)
	_ = json.NewEncoder(w).Encode(map[string]any{ // the client may have disconnected
		"type": "/problems/method-not-allowed", "title": "Method not allowed", "status": http.StatusMethodNotAllowed,
		"detail": "this path supports only GET, HEAD", "instance": r.URL.Path,
	})
}

package web

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"cartd/internal/base/accept"
)

// Options tell the page where it is.
type Options struct {
	// Demo adds the views that need the API of the demo.
	Demo bool
	// Prices says that callers may set prices, as with --dev. The page then also lets them log in and buy.
	Prices bool
}

// policy lets the page run its own scripts, styles and requests, and nothing else.
const policy = docsPolicy + "; require-trusted-types-for 'script'"

// docsPolicy is that of the documentation. Its viewer writes the descriptions as HTML, which it has cleaned itself.
const docsPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// view is a page as it is sent.
type view struct {
	*content
	tag, policy string
}

// Handler serves the pages and their assets, and leaves every other path to next.
func Handler(o Options, next http.Handler) http.Handler {
	script := "/app.js"
	if o.Demo {
		script = "/demo.js"
	}
	page := sync.OnceValue(func() view { return embedded().page(o, script, policy) })
	views := map[string]func() view{"/": page}
	if o.Demo {
		views["/login"], views["/map"], views["/load"], views["/tour"] = page, page, page, page
	} else {
		views["/docs"] = sync.OnceValue(func() view { return docs().page(o, "/docs.js", docsPolicy) })
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		page := views[r.URL.Path]
		var asset *content
		switch {
		case page != nil:
		case strings.HasPrefix(r.URL.Path, "/ui/"):
			asset = embedded().assets[r.URL.Path]
		case strings.HasPrefix(r.URL.Path, "/docs/") && !o.Demo:
			asset = docs().assets[r.URL.Path]
		}
		switch header := w.Header(); {
		case page == nil && asset == nil: // such as the assets of another version
			next.ServeHTTP(w, r)
		case r.Method != http.MethodGet && r.Method != http.MethodHead:
			methodNotAllowed(w, r)
		case page != nil:
			v := page()
			header.Set("Cache-Control", "no-cache")
			header.Set("Etag", v.tag)
			header.Set("Content-Security-Policy", v.policy)
			header.Set("Cross-Origin-Opener-Policy", "same-origin")
			header.Set("Referrer-Policy", "no-referrer")
			v.serve(w, r)
		default:
			header.Set("Cache-Control", "public, max-age=31536000, immutable")
			asset.serve(w, r)
		}
	})
}

// page returns index.html as it is for o, with the script that it begins with.
func (s *site) page(o Options, script, policy string) view {
	var text bytes.Buffer
	err := s.index.Execute(&text, struct {
		Options
		Base    string
		Modules []string
	}{o, s.base, s.modules(script)})
	if err != nil {
		panic(err) // tests execute it for all options
	}
	hash := sha256.Sum256(text.Bytes())
	// Weak, since it is the same one whether the page is sent compressed or not.
	return view{newContent("text/html; charset=utf-8", text.Bytes()), `W/"` + hex.EncodeToString(hash[:8]) + `"`, policy}
}

func (c *content) serve(w http.ResponseWriter, r *http.Request) {
	header, text := w.Header(), c.plain
	header.Set("Content-Type", c.contentType)
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Vary", "Accept-Encoding")
	if accept.Gzip(r.Header) {
		text = c.zipped
		header.Set("Content-Encoding", "gzip")
	}
	header.Set("Content-Length", strconv.Itoa(len(text))) // which ServeContent leaves out of what is compressed
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(text))
}

// methodNotAllowed answers as the API does.
func methodNotAllowed(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Allow", "GET, HEAD")
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(http.StatusMethodNotAllowed)
	_ = json.NewEncoder(w).Encode(map[string]any{ // who asked may be gone
		"type": "/problems/method-not-allowed", "title": "The path has no such method", "status": http.StatusMethodNotAllowed,
		"detail": "the path takes GET, HEAD", "instance": r.URL.Path,
	})
}

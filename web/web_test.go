package web

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"testing"
)

// get sends a request to h and returns the response. Each header has the form "Name: value".
func get(t *testing.T, h http.Handler, method, path string, header ...string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequest(method, path, nil)
	for _, line := range header {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Add(name, value)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func expect(t *testing.T, res *httptest.ResponseRecorder, status int, header map[string]string) {
	t.Helper()
	if res.Code != status {
		t.Errorf("got status %d, want %d", res.Code, status)
	}
	for name, want := range header {
		if got := res.Header().Get(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

var fallback = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })

func TestPageMetaTags(t *testing.T) {
	for _, c := range []struct {
		options Options
		want    []string
	}{
		{Options{}, []string{`name="cartd" content="serve"`}},
		{Options{Prices: true}, []string{`name="cartd" content="serve"`, `name="cartd-prices" content="true"`}},
		{Options{Prices: true, SampleShop: true}, []string{`name="cartd-sample-shop"`}},
		{Options{Prices: true, SampleShop: true, TestBank: true}, []string{`name="cartd-test-bank"`}},
		{Options{Demo: true, Prices: true}, []string{`name="cartd" content="demo"`, `name="cartd-prices" content="true"`}},
	} {
		res := get(t, Handler(c.options, fallback), "GET", "/")
		expect(t, res, http.StatusOK, map[string]string{
			"Content-Type": "text/html; charset=utf-8", "Cache-Control": "no-cache", "Content-Security-Policy": policy,
			"Cross-Origin-Opener-Policy": "same-origin", "Referrer-Policy": "no-referrer",
			"X-Content-Type-Options": "nosniff", "Vary": "Accept-Encoding", "Content-Encoding": "",
		})
		text := res.Body.String()
		for _, want := range c.want {
			if !strings.Contains(text, want) {
				t.Errorf("%+v: no %s in the page:\n%s", c.options, want, text)
			}
		}
		if got := strings.Contains(text, "cartd-prices"); got != c.options.Prices {
			t.Errorf("%+v: page contains cartd-prices: got %t, want %t", c.options, got, c.options.Prices)
		}
	}
}

func TestPaths(t *testing.T) {
	serve, demo := Handler(Options{}, fallback), Handler(Options{Demo: true}, fallback)
	app := embedded().base + "/app.js"
	for _, c := range []struct {
		method, path    string
		inServe, inDemo int
	}{
		{"GET", "/", 200, 200},
		{"HEAD", "/", 200, 200},
		{"GET", "/?cart=x", 200, 200},
		{"POST", "/", 405, 405},
		{"GET", "/login", 418, 200},
		{"GET", "/race", 418, 200},
		{"GET", "/map", 418, 200},
		{"GET", "/load", 418, 200},
		{"GET", "/tour", 418, 200},
		{"DELETE", "/tour", 418, 405},
		{"GET", "/map/", 418, 418},
		{"GET", "/docs", 200, 418}, // the demo does not serve the cart API at its root
		{"POST", "/docs", 405, 418},
		{"GET", docs().base + "/docs.js", 200, 418},
		{"GET", docs().base + "/vendor/README.md", 418, 418},
		{"GET", "/cartd.js", 200, 418},
		{"POST", "/cartd.js", 405, 418},
		{"GET", "/cartd-data/de.json", 200, 418},
		{"GET", "/cartd-data/addresses.json", 200, 418},
		{"GET", "/cartd-data/postal-codes.json", 200, 418},
		{"GET", "/cartd-data/xx.json", 418, 418},
		{"GET", "/cartd-data/../app.js", 418, 418},
		{"GET", "/elements", 418, 418}, // only with --dev
		{"POST", "/elements/pay", 418, 418},
		{"GET", "/v1/carts/x", 418, 418},
		{"GET", app, 200, 200},
		{"HEAD", app, 200, 200},
		{"PUT", app, 405, 405},
		{"GET", "/ui/0123456789abcdef/app.js", 418, 418}, // an asset of another version
		{"GET", "/ui/", 418, 418},
		{"GET", embedded().base + "/index.html", 418, 418},
		{"GET", embedded().base + "/vendor/README.md", 418, 418},
		{"GET", embedded().base + "/lib/../app.js", 418, 418},
	} {
		if got := get(t, serve, c.method, c.path).Code; got != c.inServe {
			t.Errorf("serve: %s %s: got %d, want %d", c.method, c.path, got, c.inServe)
		}
		if got := get(t, demo, c.method, c.path).Code; got != c.inDemo {
			t.Errorf("demo: %s %s: got %d, want %d", c.method, c.path, got, c.inDemo)
		}
	}
	res := get(t, serve, "POST", "/")
	expect(t, res, http.StatusMethodNotAllowed, map[string]string{"Allow": "GET, HEAD", "Content-Type": "application/problem+json"})
}

func TestPageRevalidation(t *testing.T) {
	h := Handler(Options{}, fallback)
	tag := get(t, h, "GET", "/").Header().Get("Etag")
	expect(t, get(t, h, "GET", "/", "If-None-Match: "+tag, "Accept-Encoding: gzip"), http.StatusNotModified, map[string]string{"Etag": tag})
	if other := get(t, Handler(Options{Demo: true}, fallback), "GET", "/").Header().Get("Etag"); other == tag {
		t.Error("the node's page and the demo's page have the same ETag")
	}
}

func TestElementsScript(t *testing.T) {
	const maxSize = 46 << 10
	h := Handler(Options{}, fallback)
	res := get(t, h, "GET", "/cartd.js", "Accept-Encoding: gzip")
	expect(t, res, http.StatusOK, map[string]string{"Content-Type": "text/javascript; charset=utf-8", "Content-Encoding": "gzip"})
	if size := res.Body.Len(); size > maxSize {
		t.Errorf("the script has %d bytes gzipped, want at most %d", size, maxSize)
	}

	unzipped, err := gzip.NewReader(bytes.NewReader(res.Body.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	if text, err := io.ReadAll(unzipped); err != nil || !bytes.Equal(text, get(t, h, "GET", "/cartd.js").Body.Bytes()) {
		t.Errorf("the gzipped script differs from the plain one (%v); run make vendor", err)
	}

	cached := map[string]string{
		"Access-Control-Allow-Origin": "*", "Cache-Control": "public, max-age=600, stale-while-revalidate=86400", "Vary": "Accept-Encoding",
	}
	expect(t, get(t, h, "GET", "/cartd.js", "If-None-Match: "+res.Header().Get("Etag")), http.StatusNotModified, cached)
	expect(t, get(t, h, "GET", "/cartd.js", `If-None-Match: W/"another release"`), http.StatusOK, cached)
}

func TestAssetsAreServed(t *testing.T) {
	h := Handler(Options{}, fallback)
	assets := maps.Clone(embedded().assets)
	maps.Copy(assets, docs().assets)
	for name, asset := range assets {
		want := map[string]string{
			"Content-Type": contentTypes[path.Ext(name)], "Cache-Control": "public, max-age=31536000, immutable",
			"X-Content-Type-Options": "nosniff", "Vary": "Accept-Encoding", "Content-Encoding": "",
		}
		res := get(t, h, "GET", name)
		expect(t, res, http.StatusOK, want)
		if res.Body.String() != string(asset.plain) {
			t.Errorf("%s: response differs from the embedded file", name)
		}
		want["Content-Encoding"] = "gzip"
		res = get(t, h, "GET", name, "Accept-Encoding: deflate, gzip;q=0.5")
		expect(t, res, http.StatusOK, want)
		unzipped, err := gzip.NewReader(res.Body)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if text, err := io.ReadAll(unzipped); err != nil || string(text) != string(asset.plain) {
			t.Errorf("%s: decompressed response differs from the embedded file (error: %v)", name, err)
		}
	}
}

// The demo's first view has a budget of 140 kB, which test/browser measures. Responses of the API need up to 20 kB of
// it, depending on their timing.
func TestDemoAssetsLeaveRoomForResponses(t *testing.T) {
	const headerSize = 300 // what browsers count for each response
	handler := Handler(Options{Demo: true}, fallback)
	page := get(t, handler, "GET", "/").Body.String()
	links := regexp.MustCompile(`href="(/ui/[^"]+)"`).FindAllStringSubmatch(page, -1)
	if len(links) == 0 {
		t.Fatalf("the page links to no asset:\n%s", page)
	}

	size := headerSize + get(t, handler, "GET", "/", "Accept-Encoding: gzip").Body.Len()
	for _, link := range links {
		res := get(t, handler, "GET", link[1], "Accept-Encoding: gzip")
		expect(t, res, http.StatusOK, nil)
		size += headerSize + res.Body.Len()
	}

	if size >= 120_000 {
		t.Errorf("the page and its assets have %d bytes, want less than 120,000", size)
	}
}

// TestImportsResolve checks that every import is a relative path to a served file.
func TestImportsResolve(t *testing.T) {
	imported := regexp.MustCompile(`\b(?:(?:import|export)[\s\w$,{}*]*\bfrom|import\s*\(?)\s*["']([^"'\n]+)["']`)
	count := 0
	for name, asset := range embedded().assets {
		if path.Ext(name) != ".js" {
			continue
		}
		for _, match := range imported.FindAllSubmatch(asset.plain, -1) {
			specifier := string(match[1])
			relative := strings.HasPrefix(specifier, "./") || strings.HasPrefix(specifier, "../")
			if !relative || embedded().assets[path.Join(path.Dir(name), specifier)] == nil {
				t.Errorf("%s imports %s, which is not served", name, specifier)
			}
			count++
		}
	}
	if count == 0 {
		t.Error("found no imports to check")
	}
}

// TestPagesFollowContentSecurityPolicy checks the HTML for inline scripts, inline styles and external URLs, which the
// policies block.
func TestPagesFollowContentSecurityPolicy(t *testing.T) {
	for _, name := range []string{"static/index.html", "docs/index.html"} {
		text, err := fs.ReadFile(files, name)
		if err != nil {
			t.Fatal(err)
		}
		if found := regexp.MustCompile(`(?i)<style|<script(?:[^>]*\ssrc=)?[^>]*>[^<]|\s(?:style|on\w+)=|javascript:|https?:`).Find(text); found != nil {
			t.Errorf("%s contains %q, which the content security policy blocks", name, found)
		}
		if found := regexp.MustCompile(`(?i)<script(\s+type="module")?>`).Find(text); found != nil {
			t.Errorf("%s contains %q, which the content security policy blocks", name, found)
		}
	}
	if got := get(t, Handler(Options{}, fallback), "GET", "/docs").Header().Get("Content-Security-Policy"); got != docsPolicy || strings.Contains(got, "unsafe") {
		t.Errorf("/docs: got policy %q, want %q without unsafe sources", got, docsPolicy)
	}
}

func BenchmarkEmbedded(b *testing.B) {
	for b.Loop() {
		loadStatic()
	}
}

//go:build release && unix

package guide

import (
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"cartd/test/internal/harness"
)

// A visitor uses the pages of examples/go like a browser without JavaScript.
type visitor struct {
	t       *testing.T
	browser *http.Client
	at      *url.URL // of the current page
	page    string
}

func newVisitor(t *testing.T, shopURL string) *visitor {
	cookies, err := cookiejar.New(nil)
	harness.NoError(t, err)
	v := &visitor{t: t, browser: &http.Client{Jar: cookies}}
	v.load(http.MethodGet, shopURL, nil)
	return v
}

// load sends a request, follows its redirects, and makes the response the current page.
func (v *visitor) load(method, address string, values url.Values) {
	v.t.Helper()
	r, err := http.NewRequestWithContext(v.t.Context(), method, address, strings.NewReader(values.Encode()))
	harness.NoError(v.t, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")

	response, err := v.browser.Do(r)
	harness.NoError(v.t, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	harness.NoError(v.t, err)
	v.at, v.page = response.Request.URL, string(page)
}

func (v *visitor) resolve(path string) string {
	u, err := v.at.Parse(path)
	harness.NoError(v.t, err)
	return u.String()
}

func (v *visitor) open(path string) {
	v.t.Helper()
	v.load(http.MethodGet, v.resolve(path), nil)
}

var (
	htmlForm  = regexp.MustCompile(`(?s)<form[^>]*?(?: action="([^"]*)")?>.*?</form>`)
	htmlValue = regexp.MustCompile(`name="(\w+)"[^>]* value="([^"]*)"`)
)

// A form is a form of a page, with the values of its fields and buttons.
type form struct {
	action string
	values url.Values
}

// form returns the page's first form that contains text.
func (v *visitor) form(text string) form {
	v.t.Helper()
	for _, match := range htmlForm.FindAllStringSubmatch(v.page, -1) {
		if !strings.Contains(match[0], text) {
			continue
		}
		f := form{v.resolve(match[1]), make(url.Values)}
		for _, field := range htmlValue.FindAllStringSubmatch(match[0], -1) {
			f.values.Set(field[1], html.UnescapeString(field[2]))
		}
		return f
	}
	v.t.Fatalf("%s has no form with %q:\n%s", v.at, text, v.page)
	return form{}
}

// submit posts a form. entered has pairs of names and values.
func (v *visitor) submit(f form, entered ...string) {
	v.t.Helper()
	for i := 0; i < len(entered); i += 2 {
		f.values.Set(entered[i], entered[i+1])
	}
	v.load(http.MethodPost, f.action, f.values)
}

// press submits the form that contains text.
func (v *visitor) press(text string, entered ...string) {
	v.t.Helper()
	v.submit(v.form(text), entered...)
}

func (v *visitor) sees(text string) bool { return strings.Contains(html.UnescapeString(v.page), text) }

func (v *visitor) wantText(text string) {
	v.t.Helper()
	if !v.sees(text) {
		v.t.Fatalf("%s does not show %q:\n%s", v.at, text, v.page)
	}
}

func (v *visitor) add(product string) {
	v.t.Helper()
	v.open("/")
	v.press(product)
}

func (v *visitor) enterAddress() {
	v.t.Helper()
	v.press("Street", "email", "ada@shop.example", "name", "Ada <b>", "street", "Ring 1", "postal_code", "10117", "city", "Berlin")
}

func (v *visitor) logIn() {
	v.t.Helper()
	v.open("/")
	v.press("Log in", "user", "ada", "password", "trial")
}

//go:build release && unix

package guide

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"cartd/test/internal/harness"
)

// emails returns the text of all emails that the shop has written.
func (p *project) emails() string {
	files, err := os.ReadDir(filepath.Join(p.dir, "emails"))
	harness.NoError(p.t, err)
	var all strings.Builder
	for _, file := range files {
		all.WriteString(p.read("emails/" + file.Name()))
	}
	return all.String()
}

// wantEmails requires the number of emails that have a header.
func (p *project) wantEmails(want int, header string) {
	p.t.Helper()
	emails := p.emails()
	line := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(header) + `\r?$`)
	if got := len(line.FindAllString(emails, -1)); got != want {
		p.t.Errorf("got %d emails with %q, want %d:\n%s", got, header, want, emails)
	}
}

// wantConfirmedOnce delivers an order while emails fail, and twice afterward.
func wantConfirmedOnce(p *project) {
	deliver := func(want int, checkout string) {
		p.t.Helper()
		event := fmt.Sprintf(`{"type":"checkout.completed","data":%s}`, checkout)
		if got, _ := p.sendSigned("/cartd/webhook", event); got != want {
			p.t.Errorf("%s: got %d, want %d", event, got, want)
		}
	}
	const checkout = `{"id":"repeated","email":"bob@shop.example"}`
	p.run("mv emails sent; touch emails")
	deliver(http.StatusInternalServerError, checkout)
	p.run("rm emails; mv sent emails")
	deliver(http.StatusOK, checkout)
	deliver(http.StatusOK, checkout)
	p.wantEmails(1, "To: bob@shop.example")

	deliver(http.StatusOK, `{"id":"erased","email":null}`)
}

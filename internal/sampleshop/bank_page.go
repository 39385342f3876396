package sampleshop

import (
	_ "embed"
	"html/template"
	"net/http"
	"strings"
	"sync"
)

// BankPath starts the path of every page of the test bank.
const BankPath = "/test-bank/"

//go:embed bank_page.html
var bankPageSource string

var bankPage = sync.OnceValue(func() *template.Template { return template.Must(template.New("bank").Parse(bankPageSource)) })

const bankPolicy = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"

// ServeBank serves the test bank's pages, whose paths start with [BankPath].
func (s *Shop) ServeBank(w http.ResponseWriter, r *http.Request) {
	var choice string
	if r.Method == http.MethodPost {
		r.Body = http.MaxBytesReader(w, r.Body, 1<<10)
		choice = r.PostFormValue("choice")
	}
	p, known := s.bank.update(strings.TrimPrefix(r.URL.Path, BankPath), func(p *payment) { p.decide(choice) })
	if choice != "" && p.back != nil {
		http.Redirect(w, r, p.back.String(), http.StatusSeeOther)
		return
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", bankPolicy)
	h.Set("Cache-Control", "no-store")
	if !known {
		w.WriteHeader(http.StatusNotFound)
	}
	view := map[string]any{"Amount": p.amount, "State": p.state, "Back": p.back, "LateSeconds": LateDelay.Seconds()}
	_ = bankPage().Execute(w, view) // an error means that the client disconnected
}

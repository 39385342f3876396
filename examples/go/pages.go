// pages.go

package main

import (
	"embed"
	"encoding/csv"
	"html/template"
	"log/slog"
	"net/http"
	"strings"

	"cartd/api/shop"
)

var (
	//go:embed products.csv
	productsFile string
	//go:embed pages.html
	files embed.FS
	pages = template.Must(template.ParseFS(files, "pages.html"))
)

// A visit is a request, with its shopper.
type visit struct {
	w        http.ResponseWriter
	r        *http.Request
	shopper  *shop.Shopper
	customer string   // empty for a guest
	notices  []string // shown at the top of the page
	status   int
}

// handle turns a function into a handler. If cartd rejects what the shopper asked for, it shows the reason above the cart.
func (s *server) handle(serve func(*visit) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		customer := s.accounts.customer(r)
		v := &visit{w: w, r: r, shopper: s.store.Shopper(w, r, customer), customer: customer, status: http.StatusOK}

		err := serve(v)
		if problem := shop.Rejection(err); problem != nil {
			v.notices, v.status = []string{problem.Detail}, problem.Status
			err = s.cart(v)
		}
		if err != nil {
			slog.Error("cannot serve a page", "path", r.URL.Path, "error", err)
			http.Error(w, "The shop is unavailable. Reload this page in a moment.", http.StatusServiceUnavailable)
		}
	}
}

func (v *visit) render(page string, data any) error {
	v.w.WriteHeader(v.status)
	return pages.ExecuteTemplate(v.w, page, map[string]any{
		"Data": data, "Customer": v.customer, "Notices": v.notices, "FormState": v.shopper.FormState(),
	})
}

// redirect ends a form's request, unless it has failed with err.
func (v *visit) redirect(url string, err error) error {
	if err == nil {
		http.Redirect(v.w, v.r, url, http.StatusSeeOther)
	}
	return err
}

func (s *server) home(v *visit) error {
	rows, err := csv.NewReader(strings.NewReader(productsFile)).ReadAll()
	if err != nil {
		return err
	}
	orders, err := ordersOf(v.customer)
	if err != nil {
		return err
	}
	return v.render("home", map[string]any{"Products": rows[1:], "Orders": orders})
}

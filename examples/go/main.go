// main.go

// Shop sells office supplies with cartd.
package main

import (
	"errors"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"cartd/api/client"
	"cartd/api/shop"
)

type server struct {
	store    *shop.Storefront
	accounts *accounts
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	address, publicURL := os.Getenv("SHOP_LISTEN"), os.Getenv("SHOP_URL")
	if address == "" || publicURL == "" {
		return errors.New("set SHOP_LISTEN and SHOP_URL, such as 127.0.0.1:8000 and http://127.0.0.1:8000")
	}

	backEnd, err := client.NewBackEnd(os.Getenv("CARTD_URL"), os.Getenv("CARTD_API_KEY"))
	if err != nil {
		return err
	}
	store, err := shop.NewStorefront(backEnd, "EUR")
	if err != nil {
		return err
	}
	store.Cookie.Secure = strings.HasPrefix(publicURL, "https:")
	endpoints, err := shop.NewEndpoints(os.Getenv("CARTD_WEBHOOK_SECRET"))
	if err != nil {
		return err
	}
	s := &server{store: store, accounts: &accounts{password: os.Getenv("SHOP_PASSWORD"), secure: store.Cookie.Secure}}
	bank := &bank{shopURL: publicURL, payments: make(map[string]*payment)}

	mux := http.NewServeMux()
	mux.Handle("GET /{$}", s.handle(s.home))
	mux.Handle("GET /cart", s.handle(s.cart))
	mux.Handle("POST /add", s.handle(s.add))
	mux.Handle("POST /quantity", s.handle(s.setQuantity))
	mux.Handle("POST /delivery", s.handle(s.setDelivery))
	mux.Handle("POST /checkout", s.handle(s.checkOut))
	mux.Handle("GET /orders/{id}", s.handle(s.order))
	mux.Handle("POST /orders/{id}/again", s.handle(s.orderAgain))
	mux.Handle("POST /login", s.handle(s.logIn))
	mux.Handle("POST /logout", s.handle(s.logOut))
	mux.HandleFunc("/bank/{reference}", bank.page)

	// Some providers send the shopper back with a POST from their own site, which has no cookies. The GET after a redirect has them.
	store.CrossOrigin.AddInsecureBypassPattern("POST /orders/{id}")
	mux.HandleFunc("POST /orders/{id}", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, r.URL.EscapedPath(), http.StatusSeeOther)
	})

	// cartd calls these.
	mux.Handle("/cartd/quote", endpoints.Quote(quote))
	mux.Handle("/cartd/payment", endpoints.Payment(bank.act))
	mux.Handle("/cartd/webhook", endpoints.Webhook(shop.Webhooks{CheckoutCompleted: saveOrder}))

	// The storefront rejects other sites' changes to the cart. This does the same for the login.
	handler := store.CrossOrigin.Handler(http.MaxBytesHandler(mux, 16<<20))
	return (&http.Server{Addr: address, Handler: handler, ReadHeaderTimeout: 10 * time.Second}).ListenAndServe()
}

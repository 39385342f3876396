package main

import (
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"strings"
	"sync"
	"time"

	"cartd/api/client"
	"cartd/api/shop"
)

type server struct {
	store  *shop.Storefront
	mover  *mover
	orders sync.Map // an order by its ID; stands in for your database
}

func serve(m *mover, address, publicURL string) error {
	if address == "" || publicURL == "" {
		return errors.New("set SHOP_LISTEN and SHOP_URL, such as 127.0.0.1:8000 and http://127.0.0.1:8000")
	}
	store, err := shop.NewStorefront(m.backEnd, currency)
	if err != nil {
		return err
	}
	store.Cookie.Secure = strings.HasPrefix(publicURL, "https:")
	s := &server{store: store, mover: m}

	mux := http.NewServeMux()
	mux.Handle("GET /cart", s.handle(showCart))
	mux.Handle("POST /add", s.handle(add))
	mux.Handle("POST /orders", s.handle(s.placeOrder))
	mux.HandleFunc("POST /orders/{id}/paid", s.markPaid)

	handler := store.CrossOrigin.Handler(http.MaxBytesHandler(mux, 1<<20))
	return (&http.Server{Addr: address, Handler: handler, ReadHeaderTimeout: 10 * time.Second}).ListenAndServe()
}

// A visit is a request with its shopper.
type visit struct {
	r       *http.Request
	shopper *shop.Shopper
	oldKey  string // of the shopper's cart in Redis
	mover   *mover
}

// handle moves the visitor's old carts, calls a handler, and sends its result as JSON.
func (s *server) handle(handler func(*visit) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		v, err := s.newVisit(w, r)
		if err != nil {
			respond(w, nil, err)
			return
		}

		result, err := handler(v)
		respond(w, result, err)
	}
}

func (s *server) newVisit(w http.ResponseWriter, r *http.Request) (*visit, error) {
	session, customer, err := s.identify(w, r)
	if err != nil {
		return nil, err
	}
	v := &visit{r: r, shopper: s.store.Shopper(w, r, customer), oldKey: guestKeys + session, mover: s.mover}

	moved, err := s.mover.move(r.Context(), v.oldKey)
	if err == nil && moved != nil {
		err = v.shopper.Adopt(moved.ID, moved.Token, moved.Context)
	}
	if err != nil || customer == "" {
		return v, err
	}

	// Even a request that fails can merge the guest's cart into the customer's, so the way back needs a record first.
	v.oldKey = customerKeys + customer
	if err := s.mover.record(r.Context(), v.oldKey, frozenField, 1); err != nil {
		return nil, err
	}
	_, err = s.mover.move(r.Context(), v.oldKey)
	return v, err
}

func showCart(v *visit) (any, error) {
	return v.remember(v.shopper.Cart(v.r.Context()))
}

func add(v *visit) (any, error) {
	return v.remember(v.shopper.Add(v.r.Context(), client.LineItemAdd{SKU: v.r.FormValue("sku")}))
}

// remember passes on a result, and records its cart for the way back.
func (v *visit) remember(cart *client.Cart, err error) (*client.Cart, error) {
	if err != nil {
		return nil, err
	}
	return cart, v.mover.noteCurrent(v.r.Context(), v.oldKey, cart)
}

func respond(w http.ResponseWriter, result any, err error) {
	switch problem := shop.Rejection(err); {
	case problem != nil:
		http.Error(w, problem.Detail, problem.Status)
	case err != nil:
		log.Print(err)
		http.Error(w, "Please try again.", http.StatusServiceUnavailable)
	default:
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(result) // fails only if the visitor has gone
	}
}

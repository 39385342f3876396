// accounts.go

package main

import (
	"crypto/rand"
	"crypto/subtle"
	"net/http"
	"sync"
)

// accounts stands in for your own login. Its only user is ada.
type accounts struct {
	password string
	secure   bool     // whether the shop uses HTTPS
	sessions sync.Map // the customer's ID, by the value of the cookie
}

// customer returns the ID of the logged-in customer, or "" for a guest.
func (a *accounts) customer(r *http.Request) string {
	cookie, err := r.Cookie("session")
	if err != nil {
		return ""
	}
	value, _ := a.sessions.Load(cookie.Value)
	id, _ := value.(string)
	return id
}

// logIn does nothing about the cart: the next request that reads it merges the guest's lines into the customer's.
func (s *server) logIn(v *visit) error {
	a := s.accounts
	matches := subtle.ConstantTimeCompare([]byte(v.r.PostFormValue("password")), []byte(a.password)) == 1
	if v.r.PostFormValue("user") != "ada" || a.password == "" || !matches {
		v.notices, v.status = []string{"The name or the password is wrong."}, http.StatusForbidden
		return s.home(v)
	}

	session := rand.Text()
	a.sessions.Store(session, "ada")
	http.SetCookie(v.w, &http.Cookie{Name: "session", Value: session, Path: "/", HttpOnly: true, Secure: a.secure, SameSite: http.SameSiteLaxMode})
	return v.redirect("/cart", nil)
}

func (s *server) logOut(v *visit) error {
	if cookie, err := v.r.Cookie("session"); err == nil {
		s.accounts.sessions.Delete(cookie.Value)
	}
	v.shopper.LogOut(v.r.Context())
	return v.redirect("/", nil)
}

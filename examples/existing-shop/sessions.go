package main

import (
	"crypto/rand"
	"errors"
	"net/http"

	"github.com/redis/go-redis/v9"
)

// identify stands in for your own sessions. Your login has set the key session:ID in Redis to the customer's ID. customer is "" for
// a guest.
func (s *server) identify(w http.ResponseWriter, r *http.Request) (session, customer string, _ error) {
	cookie, err := r.Cookie("session")
	if err != nil || cookie.Value == "" {
		cookie = &http.Cookie{
			Name: "session", Value: rand.Text(), Path: "/", HttpOnly: true, Secure: s.store.Cookie.Secure, SameSite: http.SameSiteLaxMode,
		}
		http.SetCookie(w, cookie)
	}

	customer, err = s.mover.redis.Get(r.Context(), "session:"+cookie.Value).Result()
	if errors.Is(err, redis.Nil) {
		return cookie.Value, "", nil
	}
	return cookie.Value, customer, err
}

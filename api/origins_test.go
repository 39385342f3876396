package api

import (
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRefusedOriginIsLogged(t *testing.T) {
	const shop, www = "https://shop.example", "https://www.shop.example"
	for _, allowed := range [][]string{{shop}, nil} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
			handler := New(Options{Guard: Guard{Origins: allowed}, Logger: logger})
			preflight := func(origin, method string) {
				r := httptest.NewRequest("OPTIONS", "/v1/carts", nil)
				setHeaders(r, []string{"Origin", origin, "Access-Control-Request-Method", method})
				handler.ServeHTTP(httptest.NewRecorder(), r)
			}
			for _, origin := range allowed {
				preflight(origin, "POST")
				preflight(origin, "PURGE")
			}
			for range 90 {
				preflight(www+strings.Repeat("x", 5000), "POST")
				synctest.Sleep(time.Second)
			}
			got := log.String()
			if strings.Count(got, "origin="+www) != 2 || strings.Count(got, "\n") != 2 || len(got) > 2000 {
				t.Errorf("with the origins %q: want two short warnings in 90 s, got %q", allowed, got)
			}
		})
	}
}

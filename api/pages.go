package api

import (
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

const (
	pagePeriod    = 10 * time.Second
	minPageCharge = 16 << 10 // bytes that any answer counts as
)

// LimitPages holds each address to Guard.PageBytes of what a site serves beside carts and readiness: pages, their files,
// and the OpenAPI document. They are counted apart from requests for carts, of which one page load would leave none.
func LimitPages(o Options, next http.Handler) http.Handler {
	pages, counter := newQuota(o.Guard.PageBytes, pagePeriod), newLimitCounter(o.Metrics, "pages")
	if pages == nil {
		return next
	}
	s := &Server{log: o.Logger}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/v1/") || r.URL.Path == "/readyz" {
			next.ServeHTTP(w, r)
			return
		}
		client, now := clientNetwork(clientAddr(r, o.Guard.Proxies), subnetBits), time.Now()
		if wait := pages.wait(client, minPageCharge, now); wait > 0 {
			s.fail(w, r, counter.reject(wait, "this IP address exceeded its limit of "+strconv.Itoa(pages.capacity)+" bytes of web pages per "+pagePeriod.String()))
			return
		}
		pages.charge(client, minPageCharge, now)
		next.ServeHTTP(&meteredPage{ResponseWriter: w, quota: pages, client: client, charged: minPageCharge}, r)
	})
}

// meteredPage charges an answer as soon as its length is known, so that reading slowly puts off nothing.
type meteredPage struct {
	http.ResponseWriter
	quota            *quota
	client           netip.Addr
	written, charged int
}

func (p *meteredPage) Write(b []byte) (int, error) {
	p.written += len(b)
	announced, _ := strconv.Atoi(p.Header().Get("Content-Length")) // 0 where there is none
	if due := max(announced, p.written) - p.charged; due > 0 {
		p.quota.charge(p.client, due, time.Now())
		p.charged += due
	}
	return p.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (p *meteredPage) Unwrap() http.ResponseWriter { return p.ResponseWriter }

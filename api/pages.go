package api

import (
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"cartd/api/internal/clientlimit"
	"cartd/api/ucp"
)

const (
	pagePeriod    = 10 * time.Second
	minPageCharge = 16 << 10 // minimum charge per response, in bytes
)

// LimitPages limits each client address to Guard.PageBytes of web pages, their assets and the OpenAPI document.
// Requests for /v1/ and /readyz, and those of agents, are exempt. Pages have their own quota because one page load would
// otherwise use up the client's API rate limit.
func LimitPages(o Options, next http.Handler) http.Handler {
	pages, counter := clientlimit.NewQuota(o.Guard.PageBytes, pagePeriod), newLimitCounter(o.Metrics, "pages")
	if pages == nil {
		return next
	}
	s, clients := &Server{log: o.Logger, sharing: newSharingDetector(o)}, newClientFinder(o.Guard)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ofAgent := o.Agents != nil && strings.HasPrefix(r.URL.Path, ucp.Base(""))
		if ofAgent || strings.HasPrefix(r.URL.Path, "/v1/") || r.URL.Path == "/readyz" {
			next.ServeHTTP(w, r)
			return
		}
		address := clients.Addr(r)
		client, now := clientlimit.Network(address, clientlimit.SubnetBits), time.Now()
		if wait := pages.Wait(client, minPageCharge, now); wait > 0 {
			s.sharing.observe(r, address)
			limit := strconv.Itoa(o.Guard.PageBytes) + " bytes of web pages per " + pagePeriod.String()
			s.fail(w, r, counter.reject(wait, "this IP address exceeded its limit of "+limit))
			return
		}
		pages.Charge(client, minPageCharge, now)
		next.ServeHTTP(&meteredPage{ResponseWriter: w, quota: pages, client: client, charged: minPageCharge}, r)
	})
}

// meteredPage is a ResponseWriter that charges a response to the client's quota as soon as its length is known, so that
// a client cannot defer the charge by reading slowly.
type meteredPage struct {
	http.ResponseWriter
	quota            *clientlimit.Quota
	client           netip.Addr
	written, charged int
}

func (p *meteredPage) Write(b []byte) (int, error) {
	p.written += len(b)
	announced, _ := strconv.Atoi(p.Header().Get("Content-Length")) // 0 if the header is absent
	if due := max(announced, p.written) - p.charged; due > 0 {
		p.quota.Charge(p.client, due, time.Now())
		p.charged += due
	}
	return p.ResponseWriter.Write(b)
}

// Unwrap returns the underlying ResponseWriter, for http.ResponseController.
func (p *meteredPage) Unwrap() http.ResponseWriter { return p.ResponseWriter }

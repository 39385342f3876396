package jwtauth

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"sync"
	"time"

	"cartd/internal/base/loopback"
	"cartd/internal/base/textfile"
)

const (
	fetchEvery   = time.Hour
	refetchEvery = time.Minute     // minimum interval between fetches for unknown keys, and the delay after a failure
	keylessEvery = 2 * time.Second // interval while there are no keys, so that no customer can be served
	fetchTimeout = 10 * time.Second
	fetchWait    = time.Second // how long a request waits for a fetch in progress
	maxRedirects = 5
)

// Remote keeps a verifier's keys in sync with a JWK Set at a URL. While fetches fail, the last keys stay valid.
type Remote struct {
	url      string
	client   *http.Client
	verifier *Verifier
	log      *slog.Logger
	wanted   chan struct{} // wakes Run

	mu          sync.Mutex
	fetched     chan struct{} // closed when the pending or running fetch ends; nil if there is none
	lastRefresh time.Time     // when a token last caused a fetch
	err         error         // error of the last fetch
}

// Follow makes the verifier get its keys from url while [Remote.Run] is running. It must be called before the first
// call to Verify.
func (v *Verifier) Follow(url string, log *slog.Logger) *Remote {
	client := &http.Client{
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true},
		Timeout:   fetchTimeout, CheckRedirect: checkRedirect,
	}
	v.remote = &Remote{url: url, client: client, verifier: v, log: log, wanted: make(chan struct{}, 1), fetched: make(chan struct{})}
	return v.remote
}

func checkRedirect(next *http.Request, via []*http.Request) error {
	switch {
	case len(via) > maxRedirects:
		return errors.New("too many redirects")
	case via[len(via)-1].URL.Scheme == "https" && next.URL.Scheme != "https", loopback.CheckURL(next.URL.String()) != nil:
		return errors.New("redirected to a URL that is not https")
	}
	return nil
}

// Run fetches the keys immediately, and then periodically and on demand, until ctx is done.
func (r *Remote) Run(ctx context.Context) {
	for {
		keys, err := r.fetch(ctx)
		if ctx.Err() != nil {
			return
		}
		r.applyFetch(keys, err)
		pause := fetchEvery
		if r.verifier.Keys() == 0 {
			pause = keylessEvery
		} else if err != nil {
			pause = refetchEvery
		}
		select {
		case <-time.After(pause):
		case <-r.wanted:
		case <-ctx.Done():
			return
		}
	}
}

func (r *Remote) fetch(ctx context.Context) (*KeySet, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, r.url, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/json, application/jwk-set+json")
	response, err := r.client.Do(request)
	if err != nil {
		if failure, ok := errors.AsType[*url.Error](err); ok {
			err = failure.Err // drop the URL, which may contain a secret
		}
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server responded with status %d", response.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, MaxKeySet+1))
	switch {
	case err != nil:
		return nil, err
	case len(body) > MaxKeySet:
		return nil, fmt.Errorf("the response is larger than %d bytes", MaxKeySet)
	}
	return ParseKeySet(textfile.Decode(body))
}

// applyFetch installs the fetched keys, logs any change, and wakes the requests that are waiting for the fetch.
func (r *Remote) applyFetch(keys *KeySet, err error) {
	changed := keys != nil && r.verifier.SetKeys(keys)
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err != nil && (changed || r.err == nil):
		r.log.Error("cannot fetch the JWT verification keys; retrying; if this persists, check --jwks, the route to it and the CA certificates", "error", err, "keys_in_use", r.verifier.Keys())
	case err == nil && (changed || r.err != nil):
		r.log.Info("fetched the JWT verification keys", "keys", keys.Names())
	}
	r.err = err
	if r.fetched != nil {
		close(r.fetched)
		r.fetched = nil
	}
}

// refresh requests a fetch and waits up to fetchWait for it. Fetches are rate limited, because any client can send a
// token with an unknown key.
func (r *Remote) refresh(ctx context.Context) {
	r.mu.Lock()
	if r.fetched == nil && r.verifier.Keys() > 0 && time.Since(r.lastRefresh) >= refetchEvery {
		r.fetched, r.lastRefresh = make(chan struct{}), time.Now()
		select {
		case r.wanted <- struct{}{}:
		default:
		}
	}
	fetched := r.fetched
	r.mu.Unlock()
	if fetched == nil {
		return
	}
	select {
	case <-fetched:
	case <-time.After(fetchWait):
	case <-ctx.Done():
	}
}

// Err returns the error of the last fetch, or nil if it succeeded.
func (r *Remote) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

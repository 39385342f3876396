package jwtauth

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net/http"
	"sync"
	"time"
)

const (
	fetchEvery   = time.Hour
	retryEvery   = time.Minute      // interval after a failure
	keylessEvery = 2 * time.Second  // interval while there are no keys, or only saved ones
	refetchEvery = 10 * time.Second // minimum interval between the fetches that tokens cause
	fetchWait    = time.Second      // how long a request waits for a fetch in progress
)

// remote keeps an issuer's public keys in sync with its JWK Set. While fetches fail, the last keys stay valid.
type remote struct {
	verifier *Verifier
	issuer   *issuer
	client   *http.Client
	wanted   chan struct{} // wakes run

	// Only run uses these.
	file       *keyFile // nil if the keys are not saved
	saveFailed bool

	mu          sync.Mutex
	fetched     chan struct{} // closed when the pending or running fetch ends; nil if there is none
	lastRefresh time.Time     // when a token last caused a fetch
	err         error         // error of the last fetch
}

func newRemote(v *Verifier, i *issuer) *remote {
	return &remote{verifier: v, issuer: i, client: newClient(i.AllowHTTP), wanted: make(chan struct{}, 1), fetched: make(chan struct{})}
}

// run fetches the keys immediately, and then periodically and on demand, until ctx is done.
func (r *remote) run(ctx context.Context, log *slog.Logger) {
	onlySaved := false
	for first := true; ; first = false {
		keys, err := fetchKeys(ctx, r.client, &r.issuer.Provider)
		if ctx.Err() != nil {
			return
		}
		if keys != nil {
			onlySaved = false
		} else if first { // no earlier, so that a restart drops a withdrawn key at once
			onlySaved = r.useSavedKeys(log)
		}
		r.applyFetch(keys, err, log)
		r.save(keys, log)
		pause := fetchEvery
		if r.keyCount() == 0 || onlySaved {
			pause = keylessEvery
		} else if err != nil {
			pause = retryEvery
		}
		select {
		case <-time.After(pause):
		case <-r.wanted:
		case <-ctx.Done():
			return
		}
	}
}

// useSavedKeys installs the keys that an earlier process fetched, and reports whether it did.
func (r *remote) useSavedKeys(log *slog.Logger) bool {
	if r.file == nil {
		return false
	}
	keys, fetchedAt, err := r.file.load(time.Now())
	if errors.Is(err, fs.ErrNotExist) {
		return false
	}
	if err != nil {
		log.Warn("ignoring the saved JWT verification keys; customers are served once a fetch succeeds", "file", r.file.path(), "error", err)
		return false
	}
	r.verifier.SetKeys(r.issuer.Issuer, keys)
	log.Info("using the saved JWT verification keys until a fetch succeeds", "keys", keys.Names(), "fetched_at", fetchedAt)
	return true
}

// save records the keys of a fetch, which are nil if it failed. It logs only the first of consecutive failures.
func (r *remote) save(keys *KeySet, log *slog.Logger) {
	if r.file == nil || keys == nil {
		return
	}
	err := r.file.save(keys, time.Now())
	if err != nil && !r.saveFailed {
		log.Warn("cannot save the JWT verification keys; a restart during the provider's outage will lose them; "+
			"check that --data-dir is writable and has free space", "error", err)
	}
	r.saveFailed = err != nil
}

func (r *remote) keyCount() int { return len(r.issuer.public.Load().keys) }

// applyFetch installs the fetched keys, logs any change, and wakes the requests that are waiting for the fetch.
func (r *remote) applyFetch(keys *KeySet, err error, log *slog.Logger) {
	changed := keys != nil && r.verifier.SetKeys(r.issuer.Issuer, keys)
	r.mu.Lock()
	defer r.mu.Unlock()
	outcomeChanged := (err == nil) != (r.err == nil)
	switch {
	case !changed && !outcomeChanged:
	case err != nil:
		log.Error("cannot fetch the JWT verification keys; retrying; if this persists, check --jwt-issuer or --jwks, the route to it and the CA certificates",
			"error", err, "keys_in_use", r.keyCount())
	default:
		log.Info("fetched the JWT verification keys", "keys", keys.Names())
	}
	r.err = err
	if r.fetched != nil {
		close(r.fetched)
		r.fetched = nil
	}
}

// refresh requests a fetch, unless one has replaced the tried keys already, and waits up to fetchWait for it. It reports
// whether the keys are current, which means that the last fetch has ended and succeeded.
//
// Fetches are rate limited, because any client can send a token that the keys do not verify. If the limit prevents a
// fetch, the keys are not current for a token that was issued after the last one: its key may be newer.
func (r *remote) refresh(ctx context.Context, tried *KeySet, issued time.Time) (current bool) {
	r.mu.Lock()
	justFetched := r.fetched == nil && r.issuer.public.Load() != tried
	if justFetched {
		defer r.mu.Unlock()
		return r.err == nil
	}
	if r.fetched == nil && r.keyCount() > 0 && time.Since(r.lastRefresh) >= refetchEvery {
		r.fetched, r.lastRefresh = make(chan struct{}), time.Now()
		select {
		case r.wanted <- struct{}{}:
		default:
		}
	}
	fetched, last := r.fetched, r.lastRefresh
	r.mu.Unlock()
	if fetched == nil {
		return r.lastError() == nil && !issued.After(last)
	}
	select {
	case <-fetched:
		return r.lastError() == nil
	case <-time.After(fetchWait):
		return false
	case <-ctx.Done():
		return false
	}
}

// lastError returns the error of the last fetch. It returns nil if that succeeded, or if r is nil.
func (r *remote) lastError() error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

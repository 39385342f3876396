package reload

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"syscall"

	"cartd/api"
	"cartd/cart/checkout/webhook"
	"cartd/gossip"
	"cartd/internal/keyfile"
	"cartd/internal/ops/status"
)

// ClusterKeys returns a [Watch] that calls set whenever the cluster keys in file change. The argument keys is the
// keyring that is currently in use.
func ClusterKeys(file string, keys gossip.Keyring, set func(gossip.Keyring) error, log *slog.Logger) *Watch {
	return &Watch{file: file, secret: true, log: log, load: func() (any, error) {
		fresh, err := keyfile.ReadKeyring(file)
		if err != nil || fresh.Equal(keys) {
			return nil, err
		}
		if err := set(fresh); err != nil {
			return nil, err
		}
		keys = fresh
		return status.Fingerprints(keys.Fingerprints()), nil
	}}
}

// APIKeys returns a [Watch] that keeps keys in sync with an API keys file. If the file has errors, only its valid lines
// apply, so that a mistake elsewhere in the file cannot keep a revoked key valid.
func APIKeys(file string, keys *atomic.Pointer[api.Keys], log *slog.Logger) *Watch {
	return &Watch{file: file, log: log, load: func() (any, error) {
		fresh, err := keyfile.FromFile(file).APIKeys()
		switch {
		case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE): // keep the keys: a connection flood must not lock out the shop
			return nil, err
		case err != nil:
			err = partialLoadError{err}
		}
		old := keys.Swap(fresh) // even if only the names differ, because they are recorded with each key's actions
		if fresh.Equal(old) {
			return nil, err
		}
		return fresh.Names(), err
	}}
}

// WebhookSecrets returns a [Watch] that keeps secrets in sync with a file of webhook signing secrets.
func WebhookSecrets(file string, secrets *atomic.Pointer[webhook.Secrets], log *slog.Logger) *Watch {
	return &Watch{file: file, secret: true, log: log, load: func() (any, error) {
		fresh, err := keyfile.FromFile(file).WebhookSecrets()
		if err != nil || fresh.Equal(*secrets.Load()) {
			return nil, err
		}
		secrets.Store(&fresh)
		return fmt.Sprint("secrets: ", len(fresh)), nil
	}}
}

package reload

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"syscall"

	"cartd/api"
	"cartd/gossip"
	"cartd/internal/keyfile"
	"cartd/internal/ops/status"
	"cartd/internal/webhook"
)

// ClusterKeys keeps the keys of a node those of its file.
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

// APIKeys keeps the API keys that are good those of a file. Nothing that is wrong with the file keeps a key good
// that has no line in it.
func APIKeys(file string, keys *atomic.Pointer[api.Keys], log *slog.Logger) *Watch {
	return &Watch{file: file, log: log, load: func() (any, error) {
		fresh, err := keyfile.ReadAPIKeys(file)
		switch {
		case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE): // a flood is not to lock out the shop
			return nil, err
		case err != nil:
			err = partialLoadError{err}
		}
		if fresh.Equal(keys.Load()) {
			return nil, err
		}
		keys.Store(fresh)
		return fresh.Names(), err
	}}
}

// WebhookSecrets keeps those that sign webhooks those of a file.
func WebhookSecrets(file string, secrets *atomic.Pointer[webhook.Secrets], log *slog.Logger) *Watch {
	return &Watch{file: file, secret: true, log: log, load: func() (any, error) {
		fresh, err := keyfile.ReadWebhookSecrets(file)
		if err != nil || fresh.Equal(*secrets.Load()) {
			return nil, err
		}
		secrets.Store(&fresh)
		return fmt.Sprint("secrets: ", len(fresh)), nil
	}}
}

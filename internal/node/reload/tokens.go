package reload

import (
	"log/slog"

	"cartd/internal/jwtauth"
	"cartd/internal/keyfile"
)

// TokenKeySource names a file with the keys that verify customers' JWTs.
type TokenKeySource struct {
	Flag   string // the setting that names the file, without dashes
	File   string
	Secret bool // the file holds an HS256 secret instead of a JWK Set
}

// Read reads and parses the file.
func (s TokenKeySource) Read() (*jwtauth.KeySet, error) {
	if s.Secret {
		return keyfile.FromFile(s.File).SecretKey()
	}
	return keyfile.FromFile(s.File).KeySet()
}

// TokenKeys returns a [Watch] that keeps the keys of the given issuers of v in sync with the file.
func TokenKeys(s TokenKeySource, v *jwtauth.Verifier, issuers []string, log *slog.Logger) *Watch {
	return &Watch{file: s.File, secret: s.Secret, log: log, load: func() (any, error) {
		keys, err := s.Read()
		if keys == nil {
			return nil, err
		}
		if err != nil {
			err = partialLoadError{err}
		}
		changed := false
		for _, issuer := range issuers {
			isNew := v.SetKeys(issuer, keys)
			changed = changed || isNew
		}
		if !changed {
			return nil, err
		}
		return keys.Names(), err
	}}
}

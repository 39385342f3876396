package reload

import (
	"log/slog"

	"cartd/internal/jwtauth"
	"cartd/internal/keyfile"
	"cartd/internal/ops/status"
)

// TokenKeySource is a file with the keys of customers' tokens.
type TokenKeySource struct {
	File   string // empty: there is none
	Secret bool   // it has one for HS256, not a JWK Set
}

// Flag returns the one that names the file.
func (s TokenKeySource) Flag() string {
	if s.Secret {
		return status.JWTSecretFile
	}
	return status.JWKSFile
}

// Read reads the file once.
func (s TokenKeySource) Read() (*jwtauth.KeySet, error) {
	if s.Secret {
		return keyfile.ReadSecretKey(s.File)
	}
	return keyfile.ReadKeySet(s.File)
}

// TokenKeys keeps the keys of a verifier those of a file.
func TokenKeys(s TokenKeySource, v *jwtauth.Verifier, log *slog.Logger) *Watch {
	return &Watch{file: s.File, secret: s.Secret, log: log, load: func() (any, error) {
		keys, err := s.Read()
		if keys != nil && err != nil {
			err = partialLoadError{err}
		}
		if keys == nil || !v.SetKeys(keys) {
			return nil, err
		}
		return keys.Names(), err
	}}
}

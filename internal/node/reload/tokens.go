package reload

import (
	"log/slog"

	"cartd/internal/jwtauth"
	"cartd/internal/keyfile"
	"cartd/internal/ops/status"
)

// TokenKeySource names a file with the keys that verify customers' JWTs.
type TokenKeySource struct {
	File   string // empty if there is no such file
	Secret bool   // the file holds an HS256 secret instead of a JWK Set
}

// Flag returns the name of the flag that sets the file.
func (s TokenKeySource) Flag() string {
	if s.Secret {
		return status.JWTSecretFile
	}
	return status.JWKSFile
}

// Read reads and parses the file.
func (s TokenKeySource) Read() (*jwtauth.KeySet, error) {
	if s.Secret {
		return keyfile.ReadSecretKey(s.File)
	}
	return keyfile.ReadKeySet(s.File)
}

// TokenKeys returns a [Watch] that keeps the keys of v in sync with the file.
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

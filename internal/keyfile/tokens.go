package keyfile

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"cartd/internal/jwtauth"
)

// KeySet reads a JWK Set, and parses it with [jwtauth.ParseKeySet].
func (s Source) KeySet() (*jwtauth.KeySet, error) {
	text, err := s.readText(jwtauth.MaxKeySet)
	if err != nil {
		return nil, err
	}
	keys, err := jwtauth.ParseKeySet([]byte(strings.ReplaceAll(text, "\u00a0", " "))) // web pages indent with no-break spaces
	if err != nil {
		err = fmt.Errorf("%s: %w", s, err)
	}
	return keys, err
}

// Secret returns the contents without trailing line endings. They may be binary, and are not decoded.
func (s Source) Secret() ([]byte, error) {
	f, err := s.open()
	if err != nil {
		return nil, err
	}
	defer f.Close()
	secret, err := io.ReadAll(io.LimitReader(f, maxKeyFile+1))
	if len(secret) > maxKeyFile {
		return nil, fmt.Errorf("%s is larger than %d bytes", s, maxKeyFile)
	}
	return bytes.TrimRight(secret, "\r\n"), err
}

// SecretKey reads the shared secret that signs customer tokens.
func (s Source) SecretKey() (*jwtauth.KeySet, error) {
	secret, err := s.Secret()
	if err != nil {
		return nil, err
	}
	keys, err := jwtauth.SecretKey(secret)
	if err != nil && s.inline {
		err = fmt.Errorf("%s: %w", s, err)
	}
	return keys, err
}

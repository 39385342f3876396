package keyfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"

	"cartd/internal/jwtauth"
)

// ReadKeySet reads a JWK Set from a file, and parses it with [jwtauth.ParseKeySet].
func ReadKeySet(name string) (*jwtauth.KeySet, error) {
	text, err := readText(name, jwtauth.MaxKeySet)
	if err != nil {
		return nil, err
	}
	keys, err := jwtauth.ParseKeySet([]byte(strings.ReplaceAll(text, "\u00a0", " "))) // web pages indent with no-break spaces
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return keys, err
}

// ReadSecret returns the contents of a file without trailing line endings. The contents may be binary, and are not
// decoded.
func ReadSecret(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // read-only file
	secret, err := io.ReadAll(io.LimitReader(f, maxKeyFile+1))
	if len(secret) > maxKeyFile {
		return nil, fmt.Errorf("%s is larger than %d bytes", name, maxKeyFile)
	}
	return bytes.TrimRight(secret, "\r\n"), err
}

// ReadSecretKey reads the shared secret that signs customer tokens.
func ReadSecretKey(name string) (*jwtauth.KeySet, error) {
	secret, err := ReadSecret(name)
	if err != nil {
		return nil, err
	}
	return jwtauth.SecretKey(secret)
}

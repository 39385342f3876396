package keyfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"

	"cartd/internal/jwtauth"
)

// ReadKeySet reads a JWK Set, as [jwtauth.ParseKeySet] does.
func ReadKeySet(name string) (*jwtauth.KeySet, error) {
	text, err := readText(name, jwtauth.MaxKeySet)
	if err != nil {
		return nil, err
	}
	keys, err := jwtauth.ParseKeySet([]byte(strings.ReplaceAll(text, "\u00a0", " "))) // as web pages indent
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return keys, err
}

// ReadSecret returns the bytes of a file without the line ends behind them. They need not be text, and are not decoded.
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

// ReadSecretKey reads the secret that tokens are signed with.
func ReadSecretKey(name string) (*jwtauth.KeySet, error) {
	secret, err := ReadSecret(name)
	if err != nil {
		return nil, err
	}
	return jwtauth.SecretKey(secret)
}

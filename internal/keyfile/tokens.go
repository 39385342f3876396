package keyfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"

	"cartd/internal/identity"
)

// ReadKeySet reads a JWK Set, as [identity.ParseKeySet] does.
func ReadKeySet(name string) (*identity.KeySet, error) {
	text, err := readText(name, identity.MaxKeySet)
	if err != nil {
		return nil, err
	}
	keys, err := identity.ParseKeySet([]byte(strings.ReplaceAll(text, "\u00a0", " "))) // as web pages indent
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
	defer f.Close() //nolint:errcheck // it was only read
	secret, err := io.ReadAll(io.LimitReader(f, maxKeyFile+1))
	if len(secret) > maxKeyFile {
		return nil, fmt.Errorf("%s has more than %d bytes", name, maxKeyFile)
	}
	return bytes.TrimRight(secret, "\r\n"), err
}

// ReadSecretKey reads the secret that tokens are signed with.
func ReadSecretKey(name string) (*identity.KeySet, error) {
	secret, err := ReadSecret(name)
	if err != nil {
		return nil, err
	}
	return identity.SecretKey(secret)
}

package keyfile

import (
	"cmp"
	"fmt"
	"io"

	"cartd/api"
	"cartd/gossip"
	"cartd/internal/webhook"
)

// maxKeyFile is the maximum size of a key file in bytes. It leaves space for comments.
const maxKeyFile = 16 << 10

// MaxAPIKeysSize is the maximum size of an API key file in bytes.
const MaxAPIKeysSize = 256 << 10

// ReadKeyring reads a cluster key file. Errors never contain a key.
func ReadKeyring(name string) (gossip.Keyring, error) {
	text, err := readText(name, maxKeyFile)
	if err != nil {
		return gossip.Keyring{}, err
	}
	keys, err := gossip.ParseKeyring(text)
	if err != nil {
		return gossip.Keyring{}, fmt.Errorf("%s: %w", name, err)
	}
	return keys, nil
}

// ReadKey reads a single cluster key from a file, or from stdin if name is "-".
func ReadKey(name string, stdin io.Reader) (gossip.Key, error) {
	text, err := "", error(nil)
	if name == "-" {
		name = "standard input"
		text, err = keyText(stdin, maxKeyFile)
	} else {
		text, err = readText(name, maxKeyFile)
	}
	if err != nil {
		return gossip.Key{}, err
	}
	key, err := gossip.ParseKey(text)
	if err != nil {
		return gossip.Key{}, fmt.Errorf("%s is %w", name, err)
	}
	return key, nil
}

// ReadAPIKeys reads an API key file. Even if there is an error, it returns the keys on the valid lines.
func ReadAPIKeys(name string) (*api.Keys, error) {
	text, readErr := readText(name, MaxAPIKeysSize)
	keys, err := api.ParseKeys(text)
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return keys, cmp.Or(readErr, err)
}

// ReadWebhookSecrets reads a file of webhook secrets. Errors never contain a secret.
func ReadWebhookSecrets(name string) (webhook.Secrets, error) {
	text, err := readText(name, maxKeyFile)
	if err != nil {
		return nil, err
	}
	secrets, err := webhook.ParseSecrets(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return secrets, nil
}

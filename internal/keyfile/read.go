package keyfile

import (
	"cmp"
	"fmt"
	"io"

	"cartd/api"
	"cartd/gossip"
	"cartd/internal/webhook"
)

// maxKeyFile is the bytes of a file of keys at most: there is room for comments.
const maxKeyFile = 16 << 10

// MaxAPIKeysSize is the bytes of a file of API keys at most.
const MaxAPIKeysSize = 256 << 10

// ReadKeyring reads the keys of a file. No error shows any of them.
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

// ReadKey reads the one key of a file, or of the standard input where the name is -.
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

// ReadAPIKeys returns the keys that have a good line in a file, also where there is an error.
func ReadAPIKeys(name string) (*api.Keys, error) {
	text, readErr := readText(name, MaxAPIKeysSize)
	keys, err := api.ParseKeys(text)
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return keys, cmp.Or(readErr, err)
}

// ReadWebhookSecrets reads those of a file. No error shows any of them.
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

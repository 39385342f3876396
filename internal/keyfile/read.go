package keyfile

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"strings"

	"cartd/api"
	"cartd/cart/checkout/webhook"
	"cartd/gossip"
)

// maxKeyFile is the maximum size of a key file in bytes. It leaves space for comments.
const maxKeyFile = 16 << 10

// MaxAPIKeysSize is the maximum size of an API key file in bytes.
const MaxAPIKeysSize = 256 << 10

// ReadKeyring reads a cluster key file.
func ReadKeyring(name string) (gossip.Keyring, error) { return FromFile(name).Keyring() }

// Keyring reads cluster keys, one per line.
func (s Source) Keyring() (gossip.Keyring, error) {
	text, err := s.readText(maxKeyFile)
	if err != nil {
		return gossip.Keyring{}, err
	}
	if s.inline && !strings.Contains(strings.TrimSpace(text), "\n") { // a line number would only confuse
		if _, err := gossip.ParseKey(text); err != nil {
			return gossip.Keyring{}, fmt.Errorf("%s is %w", s, err)
		}
	}
	keys, err := gossip.ParseKeyring(text)
	if err != nil {
		return gossip.Keyring{}, fmt.Errorf("%s: %w", s, err)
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
		text, err = FromFile(name).readText(maxKeyFile)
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

// APIKeys reads the hashes of API keys. Even if there is an error, it returns the keys on the valid lines.
func (s Source) APIKeys() (*api.Keys, error) {
	text, readErr := s.readText(MaxAPIKeysSize)
	keys, err := api.ParseKeys(text)
	if err != nil {
		err = fmt.Errorf("%s: %w", s, err)
	}
	return keys, cmp.Or(readErr, err)
}

// WebhookSecrets reads one or two webhook secrets.
func (s Source) WebhookSecrets() (webhook.Secrets, error) {
	text, err := s.readText(maxKeyFile)
	if err != nil {
		return nil, err
	}
	secrets, err := webhook.ParseSecrets(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s, err)
	}
	return secrets, nil
}

// apiKeyLine matches a line that contains only an API key.
var apiKeyLine = regexp.MustCompile(`(?m)^\s*(cartd_[\w-]{32,})\s*$`)

// APIKey reads a client's API key. It ignores other lines, so the source may hold the whole output of cartd apikey.
func (s Source) APIKey() (string, error) {
	text, err := s.readText(MaxAPIKeysSize)
	if err != nil {
		return "", err
	}
	switch keys := apiKeyLine.FindAllStringSubmatch(text, 2); len(keys) {
	case 0:
		return "", fmt.Errorf("%s contains no API key (keys start with cartd_); note that --api-keys-file holds only their hashes", s)
	case 1:
		return keys[0][1], nil
	}
	return "", fmt.Errorf("%s has more than one API key", s)
}

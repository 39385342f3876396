package cli

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/pflag"

	"cartd/internal/base/textfile"
	"cartd/internal/keyfile"
)

// apiConfig holds the flags of commands that call the HTTP API: its URL and the file with the admin API key.
type apiConfig struct{ url, keyFile string }

const adminKeyFlag = "api-key-file"

func (c *apiConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.url, "url", "http://127.0.0.1:8080", "URL of the HTTP API, at any node or a load balancer")
	f.StringVar(&c.keyFile, adminKeyFlag, "", "file with an admin API key, as printed by cartd apikey; not needed for a node with --dev")
}

func (c *apiConfig) client() (*apiClient, error) {
	u, err := url.Parse(c.url)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || strings.ContainsAny(c.url, "?#") {
		return nil, errors.New("--url must be a URL such as https://carts.shop.example, without a password or a query")
	}
	client := &apiClient{url: strings.TrimRight(c.url, "/")}
	if c.keyFile != "" {
		if client.key, err = readAdminKey(c.keyFile); err != nil {
			return nil, fmt.Errorf("--%s: %w", adminKeyFlag, err)
		}
	}
	return client, nil
}

// adminKeyLine matches a line that contains only an API key. Other lines are ignored, so the key file may hold the
// whole output of cartd apikey.
var adminKeyLine = regexp.MustCompile(`(?m)^\s*(cartd_[\w-]{32,})\s*$`)

// readAdminKey returns the API key in the named file, which must contain exactly one. Its errors never contain a key.
func readAdminKey(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		if adminKeyLine.MatchString(name) {
			err = errors.New("got an API key instead of a file name; put the key in a file")
		}
		return "", err
	}
	defer f.Close() //nolint:errcheck // the file is read-only, so Close cannot lose data
	saved, err := io.ReadAll(io.LimitReader(f, keyfile.MaxAPIKeysSize))
	if err != nil {
		return "", err
	}
	switch keys := adminKeyLine.FindAllSubmatch(textfile.Decode(saved), 2); len(keys) {
	case 0:
		return "", fmt.Errorf("%s contains no API key (keys start with cartd_); note that --%s holds only their hashes", name, apiKeysFlag)
	case 1:
		return string(keys[0][1]), nil
	}
	return "", fmt.Errorf("%s has more than one API key", name)
}

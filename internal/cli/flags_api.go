package cli

import (
	"errors"
	"strings"

	"github.com/spf13/pflag"

	"cartd/internal/keyfile"
)

// apiConfig holds the flags of commands that call the HTTP API: its URL and the admin API key.
type apiConfig struct {
	url string
	key secretConfig
}

const adminKeyFlag = "api-key-file"

func (c *apiConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.url, "url", "http://127.0.0.1:8080", "URL of the HTTP API, at any node or a load balancer")
	c.key.flags(f, adminKeyFlag, "file with an admin API key, as printed by cartd apikey; not needed for a node with --dev")
}

func (c *apiConfig) client() (*apiClient, error) {
	u, ok := parseHTTPURL(c.url)
	valid := ok && u.Hostname() != "" && !strings.ContainsAny(c.url, "?#")
	if !valid {
		return nil, errors.New("--url must be a URL such as https://carts.shop.example, without a password or a query")
	}
	key, err := readSecret(&c.key, keyfile.Source.APIKey, "")
	if err != nil {
		return nil, err
	}
	return &apiClient{url: strings.TrimRight(c.url, "/"), key: key}, nil
}

package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"cartd/internal/base/loopback"
	"cartd/internal/keyfile"
	"cartd/internal/node"
	"cartd/internal/node/reload"
	"cartd/internal/ops/status"
)

const (
	customerKeyFlag = "customer-key-file"
	jwksFlag        = status.JWKSFile
	jwtSecretFlag   = status.JWTSecretFile
)

var errNoCustomerKey = errors.New("customers need --" + customerKeyFlag + ", except on a standalone node with a --data-dir: " +
	"generate one key for all nodes with \"cartd keygen\", and never change it")

// customersConfig holds the flags for the customer key and for verifying customers' JWTs.
type customersConfig struct {
	node.Customers
	keyFile    string
	jwks       string
	secretFile string
}

func (c *customersConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.keyFile, customerKeyFlag, "", "file with the key that derives customers' cart ids, from cartd keygen; "+
		"must be the same on all nodes and never change (default: a standalone node creates one in --data-dir)")
	f.StringVar(&c.jwks, jwksFlag, "", "file or https URL of the JWK Set that verifies customers' tokens; a file is reloaded on change, a URL hourly")
	c.signingFlags(f)
}

// signingFlags declares the JWT flags that serve shares with cartd token.
func (c *customersConfig) signingFlags(f *pflag.FlagSet) {
	f.StringVar(&c.secretFile, jwtSecretFlag, "", "for development: file with the secret of customers' tokens (HS256), 32 bytes or more")
	f.StringVar(&c.Tokens.Issuer, "jwt-issuer", "", "issuer (iss) of customers' tokens")
	f.StringVar(&c.Tokens.Audience, "jwt-audience", "", "audience (aud) of customers' tokens")
}

// check validates the flags and reads the key files. If --jwks is a URL, the node fetches it later.
func (c *customersConfig) check() (err error) {
	if c.keyFile != "" {
		if c.Key, err = keyfile.ReadCustomerKey(c.keyFile); err != nil {
			return fmt.Errorf("--%s: %w; generate a key with \"cartd keygen\"", customerKeyFlag, err)
		}
	}
	source := reload.TokenKeySource{File: cmp.Or(c.jwks, c.secretFile), Secret: c.secretFile != ""}
	switch {
	case c.jwks != "" && c.secretFile != "":
		return fmt.Errorf("--%s and --%s contradict each other; set only one of them", jwksFlag, jwtSecretFlag)
	case source.File == "" && c.Tokens.Issuer == "" && c.Tokens.Audience == "":
	case source.File == "":
		return fmt.Errorf("--jwt-issuer and --jwt-audience need --%s or --%s", jwksFlag, jwtSecretFlag)
	case c.Tokens.Issuer == "" || c.Tokens.Audience == "":
		return fmt.Errorf("--%s needs --jwt-issuer and --jwt-audience, so that tokens for other services cannot open carts", source.Flag())
	case strings.Contains(c.jwks, "://"):
		if err := loopback.CheckURL(c.jwks); err != nil {
			return fmt.Errorf("--%s is %w", jwksFlag, err)
		}
		c.KeysURL = c.jwks
	default:
		if c.Tokens.Keys, err = source.Read(); err != nil {
			return fmt.Errorf("--%s: %w", source.Flag(), err)
		}
		c.KeysFrom = source
	}
	return nil
}

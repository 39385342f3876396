package cli

import (
	"errors"

	"github.com/spf13/pflag"

	"cartd/internal/keyfile"
	"cartd/internal/node"
)

const customerKeyFlag = "customer-key-file"

var errNoCustomerKey = errors.New("customers need --" + customerKeyFlag + ", except on a standalone node: " +
	"give all nodes the key that the shop has used so far; only for a new shop, generate one with \"cartd keygen\"")

// customersConfig holds the flags for the customer key and for verifying customers' JWTs.
type customersConfig struct {
	node.Customers
	key    secretConfig
	tokens tokensConfig
}

func (c *customersConfig) flags(f *pflag.FlagSet) {
	c.key.flags(f, customerKeyFlag, "file with the key that derives customers' cart ids, from cartd keygen; "+
		"must be the same on all nodes and never change (default: a standalone node creates one in its store)")
	c.tokens.flags(f)
}

// check validates the flags and reads the key files.
func (c *customersConfig) check() (err error) {
	const advice = `use the key that the shop has used so far; only for a new shop, generate one with "cartd keygen"`
	c.Key, err = readSecret(&c.key, keyfile.Source.CustomerKey, advice)
	if err != nil {
		return err
	}
	c.Providers, err = c.tokens.providers()
	return err
}

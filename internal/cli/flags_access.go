package cli

import (
	"github.com/spf13/pflag"

	"cartd/api"
	"cartd/internal/keyfile"
	"cartd/internal/ops/status"
)

// accessConfig holds the flags for API keys and the catalog.
type accessConfig struct {
	secret  secretConfig
	keys    *api.Keys // nil if secret is not set
	catalog catalogConfig
}

const apiKeysFlag = status.APIKeysFile

func (c *accessConfig) flags(f *pflag.FlagSet) {
	c.secret.flags(f, apiKeysFlag, "file of API key hashes, as printed by cartd apikey; reloaded on change")
	c.catalog.flags(f)
}

// check reads the API keys and validates the catalog flags. It leaves reading the catalog to the node: the
// configuration lives as long as the process, and would keep the first catalog in memory after a reload.
func (c *accessConfig) check() (err error) {
	c.keys, err = readSecret(&c.secret, keyfile.Source.APIKeys, `generate a key with "cartd apikey"`)
	if err != nil {
		return err
	}
	return c.catalog.check()
}

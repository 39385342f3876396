package cli

import (
	"fmt"

	"github.com/spf13/pflag"

	"cartd/api"
	"cartd/internal/keyfile"
	"cartd/internal/ops/status"
)

// accessConfig holds the flags for API keys and the catalog.
type accessConfig struct {
	keysFile string
	keys     *api.Keys // nil without --api-keys-file
	catalog  catalogConfig
}

const apiKeysFlag = status.APIKeysFile

func (c *accessConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.keysFile, apiKeysFlag, "", "file of API key hashes, as printed by cartd apikey; reloaded on change")
	c.catalog.flags(f)
}

// check reads the API keys and validates the catalog flags. It leaves reading the catalog to the node: the
// configuration lives as long as the process, and would keep the first catalog in memory after a reload.
func (c *accessConfig) check() (err error) {
	if c.keysFile != "" {
		if c.keys, err = keyfile.ReadAPIKeys(c.keysFile); err != nil {
			return fmt.Errorf("--%s: %w; generate a key with \"cartd apikey\"", apiKeysFlag, err)
		}
	}
	return c.catalog.check()
}

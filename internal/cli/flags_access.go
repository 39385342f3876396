package cli

import (
	"fmt"

	"github.com/spf13/pflag"

	"cartd/api"
	"cartd/internal/keyfile"
	"cartd/internal/ops/status"
)

// accessConfig is who may do what, and for what price.
type accessConfig struct {
	keysFile string
	keys     *api.Keys // nil: nobody has one
	catalog  catalogConfig
}

const apiKeysFlag = status.APIKeysFile

func (c *accessConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.keysFile, apiKeysFlag, "", "file of API key hashes, as printed by cartd apikey; reloaded on change")
	c.catalog.flags(f)
}

// check reads the keys. The catalogue is read by the node: settings are kept for good, and it is not to be.
func (c *accessConfig) check() (err error) {
	if c.keysFile != "" {
		if c.keys, err = keyfile.ReadAPIKeys(c.keysFile); err != nil {
			return fmt.Errorf("--%s: %w; generate a key with \"cartd apikey\"", apiKeysFlag, err)
		}
	}
	return c.catalog.check()
}

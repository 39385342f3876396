package main

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/api"
)

// accessConfig is who may do what, and for what price.
type accessConfig struct {
	keysFile  string
	keys      *api.Keys // nil: nobody has one
	catalogue catalogueConfig
}

const (
	apiKeysFlag = "api-keys-file"

	// maxAPIKeysFile is the bytes of a file of API keys at most.
	maxAPIKeysFile = 256 << 10
)

func (c *accessConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.keysFile, apiKeysFlag, "", "file with the API keys that are good, as the lines that cartd apikey prints; read again when it changes")
	c.catalogue.flags(f)
}

// check reads the keys. The catalogue is read by the node: settings are kept for good, and it is not to be.
func (c *accessConfig) check() (err error) {
	if c.keysFile != "" {
		if c.keys, err = readAPIKeys(c.keysFile); err != nil {
			return fmt.Errorf("--%s: %w; \"cartd apikey\" makes a key", apiKeysFlag, err)
		}
	}
	return c.catalogue.check()
}

// readAPIKeys returns the keys that have a good line in a file, also where there is an error.
func readAPIKeys(name string) (*api.Keys, error) {
	text, unread := readText(name, maxAPIKeysFile)
	keys, err := api.ParseKeys(text)
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return keys, cmp.Or(unread, err)
}

// watchAccess has the node follow the file of API keys, where there is one.
func (n *node) watchAccess() {
	c := &n.config.access
	n.apiKeys.Store(c.keys)
	if c.keys != nil {
		n.files[apiKeysFlag] = newAPIKeysWatch(c.keysFile, &n.apiKeys, n.log)
	}
}

// newAPIKeysWatch keeps the API keys that are good those of a file. Nothing that is wrong with the file keeps a key good
// that has no line in it.
func newAPIKeysWatch(file string, keys *atomic.Pointer[api.Keys], log *slog.Logger) *fileWatch {
	return &fileWatch{file: file, log: log, load: func() (any, error) {
		fresh, err := readAPIKeys(file)
		switch {
		case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE): // a flood is not to lock out the shop
			return nil, err
		case err != nil:
			err = partlyTaken{err}
		}
		if fresh.Equal(keys.Load()) {
			return nil, err
		}
		keys.Store(fresh)
		return fresh.Names(), err
	}}
}

func apikeyCommand() *cobra.Command {
	var scopes []string
	var name string
	cmd := &cobra.Command{
		Use:   "apikey --scope SCOPE",
		Short: "Print a fresh API key, and its line for --" + apiKeysFlag,
		Long: "Print a fresh API key, and its line for the file of --" + apiKeysFlag + ".\n\n" +
			"The key is for its holder, who sends it as \"Authorization: Bearer KEY\". It is not shown again: the line has only its\n" +
			"SHA-256. Append the line to the file of every node; they notice within a second. To revoke the key, remove the line.\n\n" +
			"The scope storefront is for the back end of a shop: any cart, and prices. The scope admin is for the back office: it\n" +
			"reads and erases any cart, and changes none.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(scopes) == 0 {
				return usageError{errors.New("--scope is needed: storefront, admin, or both")}
			}
			all, err := api.ParseScopes(strings.Join(scopes, ","))
			if err != nil {
				return usageError{fmt.Errorf("--scope: %w", err)}
			}
			key := api.NewKey()
			line := api.KeyLine(key, all, name)
			if _, err := api.ParseKeys(line); err != nil {
				return usageError{fmt.Errorf("--name is %q, not up to 64 visible ASCII characters", name)}
			}
			fmt.Fprintln(cmd.ErrOrStderr(), "The key, which is not shown again, and its line for the file of --"+apiKeysFlag+":")
			_, err = fmt.Fprintln(cmd.OutOrStdout(), key+"\n"+line)
			return err
		},
	}
	cmd.Flags().StringSliceVar(&scopes, "scope", nil, "what the key is for: storefront, admin; may be repeated")
	cmd.Flags().StringVar(&name, "name", "", "what people call it, without blanks")
	return cmd
}

package cli

import (
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const adminFlag = "admin"

// adminConfig holds the flags of commands that query the nodes' admin listeners.
type adminConfig struct {
	addresses []string // host:port of each admin listener
	json      bool     // print the raw responses
}

func (c *adminConfig) addressFlag(f *pflag.FlagSet) {
	f.StringSliceVar(&c.addresses, adminFlag, []string{"127.0.0.1:8081"},
		"--admin-listen addresses of the nodes to query, host:port; may be repeated; follows CARTD_ADMIN_LISTEN if not set")
}

// followAdminListen makes CARTD_ADMIN_LISTEN the default of --admin, so that a command with a node's settings queries
// that node. It leaves an --admin without a default alone, because that flag is optional.
func followAdminListen(flags *pflag.FlagSet, environ []string) error {
	listen, _ := lookupEnv(environ, envPrefix+"ADMIN_LISTEN")
	host, port, err := net.SplitHostPort(listen)
	f := flags.Lookup(adminFlag)
	usesDefault := f != nil && !f.Changed && f.DefValue != "[]"
	hasPort := err == nil && port != "0"
	if !usesDefault || !hasPort {
		return nil
	}
	if !isHost(host) { // all addresses
		host = "127.0.0.1"
	}
	return flags.Set(adminFlag, net.JoinHostPort(host, port))
}

func (c *adminConfig) flags(f *pflag.FlagSet) {
	c.addressFlag(f)
	f.BoolVar(&c.json, "json", false, "print each node's /debug/cluster response")
}

// load fills in unset flags from the environment and validates the result. All its errors are usage errors.
func (c *adminConfig) load(cmd *cobra.Command, environ []string) error {
	if err := fromEnvironment(cmd, environ); err != nil {
		return usageError{err}
	}
	if err := c.check(); err != nil {
		return usageError{err}
	}
	return nil
}

func (c *adminConfig) check() error {
	if len(c.addresses) == 0 {
		return errors.New("--admin must not be empty")
	}
	for _, address := range c.addresses {
		if !isAddress(address) {
			return fmt.Errorf("--admin is %q; it must be a node's --admin-listen address, such as 127.0.0.1:8081", address)
		}
	}
	asked := make(map[string]bool)
	c.addresses = slices.DeleteFunc(c.addresses, func(address string) bool {
		again := asked[address]
		asked[address] = true
		return again
	})
	return nil
}

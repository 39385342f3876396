package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/internal/ops/status"
)

// healthConfig holds the flags of cartd healthcheck, except --admin.
type healthConfig struct {
	live    bool
	timeout time.Duration
}

func (c *healthConfig) flags(f *pflag.FlagSet) {
	f.BoolVar(&c.live, "live", false, "check liveness (/livez) instead of readiness (/readyz)")
	f.DurationVar(&c.timeout, "timeout", adminTimeout, "how long to wait for the response")
}

func healthcheckCommand(environ []string) *cobra.Command {
	var admin adminConfig
	var c healthConfig
	cmd := &cobra.Command{
		Use:   "healthcheck",
		Short: "Check whether a node is ready, for container probes",
		Long: "Check whether a node is ready or, with --live, whether it is running. Exit with 0 if it is. Otherwise print the reason\n" +
			"in one line and exit with 1. With several --admin addresses, all nodes must pass.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := admin.load(cmd, environ); err != nil {
				return err
			}
			if c.timeout <= 0 {
				return usageError{fmt.Errorf("--timeout is %v; it must be positive", c.timeout)}
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), c.timeout)
			defer cancel()
			for _, address := range admin.addresses {
				if err := c.probe(ctx, address); err != nil {
					return fmt.Errorf("%s: %w", address, err)
				}
			}
			fmt.Fprintln(cmd.OutOrStdout(), "ok")
			return nil
		},
	}
	admin.addressFlag(cmd.Flags())
	c.flags(cmd.Flags())
	return cmd
}

// probe requests /readyz, or /livez with --live, from the node at address. It returns nil if the check passes, and
// otherwise an error with the reason.
func (c *healthConfig) probe(ctx context.Context, address string) error {
	path := "/readyz"
	if c.live {
		path = "/livez"
	}
	code, body, err := callAdmin(ctx, http.MethodGet, address, path)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("no response within %v", c.timeout)
	case err != nil || code == http.StatusOK:
		return err
	}
	var health struct{ Checks map[string]string }
	if err := json.Unmarshal(body, &health); err != nil || code != http.StatusServiceUnavailable {
		return fmt.Errorf("unexpected response %d %s; is this a node's --admin-listen address?", code, http.StatusText(code))
	}
	return errors.New(status.NotReady(health.Checks))
}

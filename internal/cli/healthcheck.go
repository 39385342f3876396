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

// healthConfig says what healthcheck asks.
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
		Long: "Ask a node whether it is ready, or with --live whether it runs, for the probes of containers: exit code 0 if so, 1\n" +
			"if not, and one line that says why. Of several nodes all have to be.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := fromEnvironment(cmd, environ)
			if err == nil {
				err = admin.check()
			}
			if err == nil && c.timeout <= 0 {
				err = fmt.Errorf("--timeout is %v, and has to be more than 0", c.timeout)
			}
			if err != nil {
				return usageError{err}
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

// ask returns why a node is not as it should be, or nil.
func (c *healthConfig) probe(ctx context.Context, address string) error {
	path := "/readyz"
	if c.live {
		path = "/livez"
	}
	code, body, err := callAdmin(ctx, http.MethodGet, address, path)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("no answer within %v", c.timeout)
	case err != nil || code == http.StatusOK:
		return err
	}
	var health struct{ Checks map[string]string }
	if err := json.Unmarshal(body, &health); err != nil || code != http.StatusServiceUnavailable {
		return fmt.Errorf("%d %s, which is no operators' listener of cartd", code, http.StatusText(code))
	}
	return errors.New(status.NotReady(health.Checks))
}

package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"cartd/cart/rules"
	"cartd/internal/jwtauth"
	"cartd/internal/keyfile"
)

func tokenCommand(environ []string) *cobra.Command {
	var (
		c        tokensConfig
		customer string
		ttl      time.Duration
	)
	cmd := &cobra.Command{
		Use:   "token --sub ID",
		Short: "Print a customer's token, for development",
		Long: "Print a token for \"Authorization: Bearer\" that is valid on nodes with the same --jwt-secret-file, --jwt-issuer and\n" +
			"--jwt-audience. In production, the shop's identity provider issues the tokens; \"cartd token check\" tests one.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := fromEnvironment(cmd, environ); err != nil {
				return usageError{err}
			}
			token, err := c.sign(customer, ttl)
			if err != nil {
				return usageError{err}
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), token)
			return err
		},
	}
	c.signingFlags(cmd.Flags())
	cmd.Flags().StringVar(&customer, "sub", "", "id of the customer, 1 to 255 bytes")
	cmd.Flags().DurationVar(&ttl, "ttl", time.Hour, "lifetime of the token; below -1m gives an expired one")
	cmd.AddCommand(tokenCheckCommand(environ))
	return cmd
}

func (c *tokensConfig) sign(customer string, ttl time.Duration) (string, error) {
	if !c.main.secret.given() || len(c.issuers) == 0 {
		return "", errors.New("token needs --jwt-secret-file and --jwt-issuer, with the same values as the nodes")
	}
	if rules.CheckCustomer(customer) != nil {
		return "", fmt.Errorf("--sub is %q; it must be 1 to %d bytes of text", customer, rules.MaxCustomer)
	}
	secret, err := readSecret(&c.main.secret, keyfile.Source.Secret, "")
	if err != nil {
		return "", err
	}
	if _, err := jwtauth.SecretKey(secret); err != nil {
		return "", fmt.Errorf("%s: %w", c.main.keysName(), err)
	}
	audiences := append([]string{defaultAudience}, c.main.audiences...)
	return jwtauth.Sign(secret, c.issuers[len(c.issuers)-1], audiences[len(audiences)-1], customer, ttl)
}

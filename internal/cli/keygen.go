package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"cartd/api"
	"cartd/gossip"
	"cartd/internal/base/program"
)

func keygenCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "keygen",
		Short: "Generate a cluster key or customer key",
		Long: "Generate a key: 32 random bytes in base64. Give all nodes of a cluster the same key in --cluster-key-file. Keep it\n" +
			"secret: anyone who has it can join the cluster, and read and change all carts.\n\n" +
			"Generate a separate key for --customer-key-file.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), gossip.GenerateKey().Text())
			return err
		},
	}
}

func apikeyCommand() *cobra.Command {
	var scopes []string
	var name string
	cmd := &cobra.Command{
		Use:   "apikey --scope SCOPE",
		Short: "Generate an API key and its line for --" + apiKeysFlag,
		Long: "Generate an API key and the line to add to --" + apiKeysFlag + ".\n\n" +
			"Give the key to the client, which sends it as \"Authorization: Bearer KEY\". The key cannot be shown again, because\n" +
			"the line holds only its SHA-256. Append the line to the file on every node; nodes reload it within a second. To\n" +
			"revoke the key, remove the line.\n\n" +
			"The storefront scope is for a shop's back end: it can access any cart and set prices. The support scope is for staff:\n" +
			"it can read carts and checkouts, and end a stuck payment. The admin scope can also export and erase.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(scopes) == 0 {
				return usageError{errors.New("--scope is required: storefront, admin or support")}
			}
			all, err := api.ParseScopes(strings.Join(scopes, ","))
			if err != nil {
				return usageError{fmt.Errorf("--scope: %w", err)}
			}
			key := api.NewKey()
			line := api.KeyLine(key, all, name)
			if _, err := api.ParseKeys(line); err != nil {
				return usageError{fmt.Errorf("--name is %q; it must be at most 64 visible ASCII characters", name)}
			}
			fmt.Fprintln(cmd.ErrOrStderr(), "New API key (shown only once), followed by the line to add to --"+apiKeysFlag+":")
			_, err = fmt.Fprintln(cmd.OutOrStdout(), key+"\n"+line)
			return err
		},
	}
	cmd.Flags().StringSliceVar(&scopes, "scope", nil, "scope of the key: storefront, admin or support; may be repeated")
	cmd.Flags().StringVar(&name, "name", "", "name of the key, without spaces; the log shows it for exports, erasures and ended payments")
	cmd.Flags().VisitAll(program.NoVariable)
	return cmd
}

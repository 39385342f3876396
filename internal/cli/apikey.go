package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"cartd/api"
	"cartd/internal/base/program"
)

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
	cmd.Flags().StringSliceVar(&scopes, "scope", nil, "scope of the key: storefront or admin; may be repeated")
	cmd.Flags().StringVar(&name, "name", "", "name of the key, without spaces")
	cmd.Flags().VisitAll(program.NoVariable)
	return cmd
}

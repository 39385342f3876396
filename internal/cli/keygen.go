package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"cartd/gossip"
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

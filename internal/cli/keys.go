package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"cartd/gossip"
	"cartd/internal/base/fileutil"
	"cartd/internal/base/program"
	"cartd/internal/keyfile"
	"cartd/internal/ops/rotation"
)

func keysCommand(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keys",
		Short: "Change the key of a cluster while it runs",
		Long: "Change the key of a cluster while it runs. The file of --cluster-key-file may have up to " + fmt.Sprint(gossip.MaxKeys) + " keys, one a\n" +
			"line: a node uses the first and takes what other nodes do with any of them. It reads the file again when\n" +
			"it changes. So: add a key on every node; when all have it, use it on every node; when all use it, remove the\n" +
			"former one on every node. Keys go by their fingerprints, which are no secrets.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(keysListCommand(), keysAddCommand(),
		keysStepCommand(environ, keysStep{
			name:       "use",
			short:      "Make a key in the file the active one",
			check:      rotation.CanUse,
			edit:       (*keyfile.File).Use,
			doneFormat: "%v is in use",
		}),
		keysStepCommand(environ, keysStep{
			name:       "remove",
			short:      "Remove an inactive key from the file",
			check:      rotation.CanRemove,
			edit:       (*keyfile.File).Remove,
			doneFormat: "%v is removed",
		}),
		keysStatusCommand(environ))
	return cmd
}

func keysListCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list FILE",
		Short: "Show the fingerprints of the keys in a file",
		Args:  usageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			keys, err := keyfile.ReadKeyring(args[0])
			if err != nil {
				return err
			}
			for i, f := range keys.Fingerprints() {
				note := ""
				if i == 0 {
					note = "  in use"
				}
				fmt.Fprintf(cmd.OutOrStdout(), "%v%s\n", f, note)
			}
			return nil
		},
	}
}

func keysAddCommand() *cobra.Command {
	var from string
	var show bool
	cmd := &cobra.Command{
		Use:   "add FILE",
		Short: "Add a key to a file: a fresh one, or that of --key-file",
		Long: "Add a key to a file: a fresh one, or that of --key-file, which all other nodes get. The key that is in use\n" +
			"stays in use. A key that the file has already changes nothing.",
		Args: usageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := openKeyFile(cmd, args[0])
			if err != nil {
				return err
			}
			key := gossip.GenerateKey()
			if cmd.Flags().Changed("key-file") {
				if key, err = keyfile.ReadKey(from, cmd.InOrStdin()); err != nil {
					return err
				}
			}
			fingerprint := key.Fingerprint()
			result := fmt.Sprintf("%s has %v already; %v is in use", f.Path, fingerprint, f.InUse())
			if !f.Keys.Has(fingerprint) {
				if err := f.Add(key); err != nil {
					return err
				}
				if err := f.Write(); err != nil {
					return err
				}
				result = fmt.Sprintf("%s has %v now; %v is in use", f.Path, fingerprint, f.InUse())
			}
			if show {
				fmt.Fprintln(cmd.OutOrStdout(), key.Text())
				fmt.Fprintln(cmd.ErrOrStderr(), result)
				return nil
			}
			fmt.Fprintln(cmd.OutOrStdout(), result)
			return nil
		},
	}
	cmd.Flags().StringVar(&from, "key-file", "", "file with the one key to add, as cartd keygen prints it; - is the standard input")
	cmd.Flags().BoolVar(&show, "show", false, "print the key that was added, for the other nodes")
	cmd.Flags().VisitAll(program.NoVariable)
	return cmd
}

// editKeys opens a file of keys, and warns of what its permissions are.
func openKeyFile(cmd *cobra.Command, name string) (*keyfile.File, error) {
	f, err := keyfile.Open(name)
	if err == nil && fileutil.OthersMayRead(f.Info) {
		fmt.Fprintf(cmd.ErrOrStderr(), "cartd: every user of this machine can read %s (%v)\n", f.Path, f.Info.Mode().Perm())
	}
	return f, err
}

// keysStep is a step of a rotation, on one node.
type keysStep struct {
	name, short string
	check       func([]rotation.Holder, gossip.Fingerprint) error // why it is not to be taken yet
	edit        func(*keyfile.File, gossip.Fingerprint) error
	doneFormat  string
}

func keysStepCommand(environ []string, s keysStep) *cobra.Command {
	var admin adminConfig
	var force bool
	cmd := &cobra.Command{
		Use:   s.name + " FILE FINGERPRINT",
		Short: s.short,
		Args:  usageArgs(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if force { // nothing stands in its way, not even a misspelt variable
				admin.addresses = nil
			} else if err := fromEnvironment(cmd, environ); err != nil {
				return usageError{err}
			}
			fingerprint, err := gossip.ParseFingerprint(args[1])
			if err == nil && len(admin.addresses) > 0 {
				err = admin.check()
			}
			if err != nil {
				return usageError{err}
			}
			f, err := openKeyFile(cmd, args[0])
			if err != nil {
				return err
			}
			if err := s.edit(f, fingerprint); err != nil {
				return err
			}
			if len(admin.addresses) > 0 {
				holders, err := rotation.Holders(admin.fetchStatuses(cmd.Context()))
				if err == nil {
					err = s.check(holders, fingerprint)
				}
				if err != nil {
					return err
				}
			}
			if err := f.Write(); err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s: "+s.doneFormat+"\n", f.Path, fingerprint)
			return nil
		},
	}
	cmd.Flags().StringSliceVar(&admin.addresses, "admin", nil,
		"--admin-listen addresses of nodes to ask first; the step is refused if it is too early; may be repeated")
	cmd.Flags().BoolVar(&force, "force", false, "skip the check with --admin, for a leaked key")
	program.NoVariable(cmd.Flags().Lookup("force")) // a variable would go on skipping the check
	return cmd
}

func keysStatusCommand(environ []string) *cobra.Command {
	var admin adminConfig
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show which node has which keys, and what the next step can be",
		Long: "Show which node has which keys, and say what the next step can be. The exit code is 0 when there is one or none\n" +
			"is needed, 1 when it has to wait. A node knows the nodes of all regions that are alive: where some are not, ask again\n" +
			"later. A region that cannot be reached is waited for.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := fromEnvironment(cmd, environ); err != nil {
				return usageError{err}
			}
			if err := admin.check(); err != nil {
				return usageError{err}
			}
			holders, err := rotation.Holders(admin.fetchStatuses(cmd.Context()))
			for _, h := range holders {
				fmt.Fprintf(cmd.OutOrStdout(), "%s  %s\n", h.Node, strings.Join(h.Keys, " "))
			}
			if err != nil {
				return err
			}
			next, err := rotation.NextStep(holders)
			if err != nil {
				return err
			}
			fmt.Fprintln(cmd.OutOrStdout(), next)
			return nil
		},
	}
	admin.addressFlag(cmd.Flags())
	return cmd
}

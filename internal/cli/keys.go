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
	cmd := parentCommand("keys", "Rotate the cluster key without downtime")
	cmd.Long = "Rotate the cluster key without downtime. The file named by --cluster-key-file holds up to " + fmt.Sprint(gossip.MaxKeys) +
		" keys, one per line.\n" +
		"A node uses the first key, accepts all of them from other nodes, and reloads the file when it changes.\n\n" +
		"Finish each step on every node before you start the next: add the new key, use it, and remove the old key.\n" +
		"The commands identify keys by their fingerprints, which are not secret."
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
		Short: "Add a new key, or the key from --key-file, to a file",
		Long: "Add a key to FILE. By default a new key is generated; on the other nodes, add that same key with --key-file. The\n" +
			"active key does not change. Adding a key that is already in the file has no effect.",
		Args: usageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			f, err := openKeyFile(cmd, args[0])
			if err != nil {
				return err
			}
			key := gossip.GenerateKey()
			if cmd.Flags().Changed("key-file") {
				key, err = keyfile.ReadKey(from, cmd.InOrStdin())
				if err != nil {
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
	cmd.Flags().StringVar(&from, "key-file", "", "file with the key to add, as printed by cartd keygen; - for standard input")
	cmd.Flags().BoolVar(&show, "show", false, "print the added key, so that you can add it on the other nodes")
	cmd.Flags().VisitAll(program.NoVariable)
	return cmd
}

// openKeyFile opens a cluster key file for editing. It prints a warning if all users can read the file.
func openKeyFile(cmd *cobra.Command, name string) (*keyfile.File, error) {
	f, err := keyfile.Open(name)
	if err == nil && fileutil.OthersMayRead(f.Info) {
		fmt.Fprintf(cmd.ErrOrStderr(), "cartd: warning: every user of this machine can read %s (%v); restrict its permissions\n",
			f.Path, f.Info.Mode().Perm())
	}
	return f, err
}

// keysStep describes a key rotation command that edits one node's key file: use or remove.
type keysStep struct {
	name, short string
	check       func([]rotation.Holder, gossip.Fingerprint) error // returns an error if the step is not safe yet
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
			if force { // ignore the environment, so that even a misspelled variable cannot block the step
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
		"--admin-listen addresses of nodes to check first; the command fails if they are not ready for this step; may be repeated")
	cmd.Flags().BoolVar(&force, "force", false, "skip the check with --admin, for a leaked key")
	program.NoVariable(cmd.Flags().Lookup("force")) // a forgotten variable would disable the check permanently
	return cmd
}

func keysStatusCommand(environ []string) *cobra.Command {
	var admin adminConfig
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show each node's keys and the next rotation step",
		Long: "Show each node's keys and the next rotation step. Exit with 0 if that step is safe or none is needed, and with 1 if\n" +
			"you have to wait. A node reports only the live nodes of all regions, so if some are down, run the command again\n" +
			"later. While a region is unreachable, the next step has to wait.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := admin.load(cmd, environ); err != nil {
				return err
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

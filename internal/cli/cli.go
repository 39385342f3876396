// Package cli implements the commands and flags of cartd.
//
// Each command is in a file named after it, and shared flags are in flags*.go. The serve command runs package
// [cartd/internal/node].
//
// The exit code is 0 after a clean stop, 1 after a failure at run time, and 2 for invalid settings. The status command
// exits with 0, 3 or 4 for a region that is ok, at risk or failing, and with 1 if no node responds.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"cartd/internal/base/program"
)

// Run executes the command line and returns the exit code.
func Run(ctx context.Context, args, environ []string, stdout, stderr io.Writer) int {
	root := parentCommand("cartd", "A replicated shopping-cart service")
	root.SilenceUsage, root.SilenceErrors = true, true
	root.SetFlagErrorFunc(flagError)
	root.AddCommand(
		initCommand(environ), serveCommand(environ), checkCommand(environ), demoCommand(),
		membersCommand(environ), statusCommand(environ), healthcheckCommand(environ), regionsCommand(environ), auditCommand(environ),
		backupCommand(environ), restoreCommand(environ), migrateCommand(environ), databaseCommand(environ), vacuumCommand(environ),
		keygenCommand(), keysCommand(environ), apikeyCommand(), tokenCommand(environ), productsCommand(environ),
		cartsCommand(environ), checkoutsCommand(environ), customersCommand(environ), webhooksCommand(environ),
	)
	program.AddCommands(root, root.Args)
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return 0
	}
	var code exitCode
	if errors.As(err, &code) {
		return int(code)
	}
	fmt.Fprintln(stderr, "cartd:", err)
	if errors.As(err, new(usageError)) {
		return 2
	}
	return 1
}

// parentCommand returns a command that only groups subcommands, and prints its help if it is run itself.
func parentCommand(name, short string) *cobra.Command {
	return &cobra.Command{
		Use:   name,
		Short: short,
		Args:  usageArgs(cobra.NoArgs),
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
}

// exitCode is an error that sets the process's exit code without printing a message. A command returns it after
// printing its own output.
type exitCode int

func (e exitCode) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// usageError marks an error as caused by invalid arguments or settings, which results in exit code 2.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// usageArgs wraps an argument validator so that its errors are usage errors. If the command has subcommands, a rejected
// argument is probably a misspelled one, so the error suggests the closest name.
func usageArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		err := check(cmd, args)
		if err == nil {
			return nil
		}
		var known []string
		for _, c := range cmd.Commands() {
			if !c.Hidden {
				known = append(known, c.Name())
			}
		}
		return usageError{fmt.Errorf("%w%s", err, didYouMean("", strings.Join(args, " "), known))}
	}
}

// version returns the build's version for logs and reports.
func version() string { return program.ThisBuild().Short() }

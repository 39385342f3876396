// Package cli implements the commands and flags of cartd.
//
// Each command is in a file named after it, and the flags of serve are in flags*.go. That command runs package
// [cartd/internal/node].
//
// The exit code is 0 after a clean stop, 1 after a failure at run time, 2 for invalid settings, and 5 if a node's files
// were deleted. The status command exits with 0, 3 or 4 for a region that is ok, at risk or failing, and with 1 if
// no node responds.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/lmittmann/tint"
	"github.com/mattn/go-isatty"
	"github.com/spf13/cobra"

	"cartd/internal/base/program"
)

// Run executes the command line and returns the exit code.
func Run(ctx context.Context, args, environ []string, stdout, stderr io.Writer) int {
	return runWithStreams(ctx, args, environ, os.Stdin, stdout, stderr)
}

func runWithStreams(ctx context.Context, args, environ []string, stdin io.Reader, stdout, stderr io.Writer) int {
	root := parentCommand("cartd", "A replicated shopping-cart service")
	root.SilenceUsage, root.SilenceErrors = true, true
	root.SetFlagErrorFunc(flagError)
	// The groups follow the sections of the manual.
	addGroup(root, "Start", demoCommand(), initCommand(environ), checkCommand(environ), serveCommand(environ))
	addGroup(root, "Build a shop",
		apikeyCommand(), tokenCommand(environ), productsCommand(environ), webhooksCommand(environ),
		cartsCommand(environ), checkoutsCommand(environ), holdsCommand(environ), customersCommand(environ), guestsCommand(environ),
	)
	addGroup(root, "Run it",
		membersCommand(environ), statusCommand(environ), healthcheckCommand(environ), regionsCommand(environ), auditCommand(environ),
		backupCommand(environ), restoreCommand(environ), migrateCommand(environ), databaseCommand(environ), vacuumCommand(environ),
		keygenCommand(), keysCommand(environ),
	)
	listCommandsByGroup(root)
	program.AddCommands(root, root.Args)
	root.SetArgs(append([]string{}, args...)) // for nil, cobra would read os.Args
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return 0
	}
	if code, ok := errors.AsType[exitCode](err); ok {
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

// version returns the build's version for logs and reports.
func version() string { return program.ThisBuild().Short() }

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}

// commandLogger returns a logger for standard error. It writes readable text if standard output is a terminal, and JSON
// otherwise.
func commandLogger(cmd *cobra.Command) *slog.Logger {
	w := cmd.ErrOrStderr()
	if isTerminal(cmd.OutOrStdout()) {
		_, plain := os.LookupEnv("NO_COLOR")
		return slog.New(tint.NewTextHandler(w, &tint.Options{TimeFormat: time.TimeOnly, NoColor: plain}))
	}
	return slog.New(slog.NewJSONHandler(w, nil))
}

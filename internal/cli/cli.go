// Package cli implements the commands and flags of cartd.
//
// Each command is in a file named after it, and the flags of serve are in flags*.go. That command runs package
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
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/lmittmann/tint"
	"github.com/mattn/go-isatty"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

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

// flagError converts a flag parsing error to a usage error. For an unknown flag, it suggests the closest known one.
func flagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if errors.As(err, &unknown) {
		name := unknown.GetSpecifiedName()
		if letters := unknown.GetSpecifiedShortnames(); letters != "" { // pflag parses -region as the shorthands -r -e -g …
			name, _, _ = strings.Cut(letters, "=")
		}
		var known []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, "--"+f.Name) })
		err = fmt.Errorf("%w%s", err, didYouMean("--", "--"+name, known))
	}
	return usageError{err}
}

// didYouMean returns a suffix for an error message that suggests the known name closest to unknown. It returns "" if
// every name needs more than one edit and differs in more than a third of the letters. All names start with prefix,
// which does not count toward their length.
func didYouMean(prefix, unknown string, known []string) string {
	nearest, best := "", max(1, (len(unknown)-len(prefix))/3)+1
	for _, name := range known {
		if max(len(name)-len(unknown), len(unknown)-len(name)) < best {
			if d := editDistance(unknown, name); d < best {
				nearest, best = name, d
			}
		}
	}
	if nearest == "" {
		return ""
	}
	return "; did you mean " + nearest + "?"
}

// editDistance returns the optimal string alignment distance between a and b: the smallest number of insertions,
// deletions, substitutions and swaps of adjacent bytes that turns one into the other.
func editDistance(a, b string) int {
	d := make([][]int, len(a)+1) // d[i][j] is the distance between a[:i] and b[:j]
	for i := range d {
		d[i] = make([]int, len(b)+1)
		d[i][0] = i
	}
	for j := range d[0] {
		d[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			d[i][j] = min(d[i-1][j]+1, d[i][j-1]+1, d[i-1][j-1]+cost)
			swapped := i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1]
			if swapped {
				d[i][j] = min(d[i][j], d[i-2][j-2]+1)
			}
		}
	}
	return d[len(a)][len(b)]
}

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

// Command cartload puts load on cartd and verifies what cartd kept of it.
//
// cartload run goes this way: every shopper gets a cart (generator.go, shop.go); then requests fall due at the times of a
// schedule, and each is one that a shopper makes, drawn by its number (package loadgen sends and measures them; engine.go);
// once a second what was measured is collected (meter.go) and logged (log.go); the result tells all of it, with what generator
// and servers needed (result.go, processes.go).
//
// cartload find-max makes such loads at one rate after the other, as long as conditions hold (findmax.go, condition.go);
// cartload calibrate sends them to a process that has the same cart for everybody (calibrate.go). cartload compare and
// cartload report read results that were written as JSON (compare.go; html.go, chart.go).
//
// cartload verify has clients write to carts and keep a ledger, and compares that with the carts in the end (verify.go); the
// clients, their ledger and its audit are those of package workload. How soon writes are seen elsewhere is in lag.go.
//
// cartload replay goes this way: the files are read once to find bad rows (dataset.go); then each
// invoice becomes a cart, whose rows are sent in order through a client that repeats a command until
// it is acknowledged or refused (replay.go, client.go); then every cart is read back and compared with
// what its rows alone say it must hold (model.go, report.go). Both are loads as those of cartload run, with the same result.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/internal/program"
)

// Exit codes.
const (
	exitOK     = 0
	exitFailed = 1 // the run did not come to its end
	exitUsage  = 2
	exitWrong  = 3 // what was to hold does not: carts differ, or requests were refused or not acknowledged, or an --assert is broken
)

// exit is an error with an exit code; any other error of a command is one of usage.
type exit struct {
	code int
	err  error
}

func (e *exit) Error() string { return e.err.Error() }
func (e *exit) Unwrap() error { return e.err }

func main() {
	cobra.EnableCommandSorting = false // the first ones are those that most want
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// helpWidth is that of the flags in a help, in columns.
const helpWidth = 120

// run is the whole program without the process around it.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := &cobra.Command{
		Use:   "cartload",
		Short: "Put load on cartd and verify what it kept",
		Long: `Puts load on cartd and verifies what it kept.

It needs a server: 'cartd serve --dev' starts one where it looks for it, at http://127.0.0.1:8080. Others are named with --target.

Every flag can also be set as CARTLOAD_<FLAG>, as in CARTLOAD_RATE=1k.`,
		Example: `  cartload run --rate 1k --duration 1m --json before.json
  cartload find-max --slo 'p99<20ms,err<0.1%'
  cartload verify --target http://10.0.0.7:8080 --target http://10.0.0.8:8080`,
		Args:              cobra.NoArgs,
		SilenceErrors:     true,
		SilenceUsage:      true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error { return flagsFromEnv(cmd.Flags()) },
		RunE:              func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages", fmt.Sprintf(".FlagUsagesWrapped %d", helpWidth)))
	root.AddCommand(runCommand(), findMaxCommand(), verifyCommand(), replayCommand(), compareCommand(), reportCommand(), calibrateCommand(), idleCommand())
	program.AddCommands(root, root.Args)

	err := root.ExecuteContext(ctx)
	if err == nil {
		return exitOK
	}
	fmt.Fprintf(stderr, "cartload: %s\n", strings.ReplaceAll(err.Error(), "\n", " "))
	var e *exit
	if errors.As(err, &e) {
		return e.code
	}
	return exitUsage
}

// flagsFromEnv sets each flag that the command line leaves out from CARTLOAD_<NAME>, if that is
// there: --retry-for from CARTLOAD_RETRY_FOR.
func flagsFromEnv(flags *pflag.FlagSet) (err error) {
	flags.VisitAll(func(f *pflag.Flag) {
		name := "CARTLOAD_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
		value := os.Getenv(name)
		if value == "" || f.Changed || f.Name == "help" || f.Name == "version" || err != nil {
			return
		}
		if bad := flags.Set(f.Name, value); bad != nil {
			err = fmt.Errorf("%s=%q: %w", name, value, bad)
		}
	})
	return err
}

// version names the build in logs and reports.
func version() string { return program.ThisBuild().Short() }

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/internal/cartload/checker"
	"cartd/internal/cartload/progress"
	"cartd/internal/cartload/result"
	"cartd/internal/cartload/verify"
)

// verifyFlags is what the command line says of a verification.
type verifyFlags struct {
	verify.Options
	server      serverFlags
	out         outputFlags
	asserts     []string
	historyFile string
}

func verifyCommand() *cobra.Command {
	var f verifyFlags
	cmd := &cobra.Command{
		Use:   "verify [flags] [URL…]",
		Short: "Write to carts and prove that nothing was lost, came back or counts twice",
		Long: `Has clients write to carts that they share, with a ledger of all that they were told, and then compares that with the carts.
This is about what is right, not about what is fast: for latencies there is cartload run, which can do this beside (--verify).

Clients add, set, remove, clear and read, each at the targets of one region, and repeat what is not answered at another target
under the same Idempotency-Key. Each answer is compared with what its client had seen and written before: it may not go back. In
the end all targets have to show the same of each cart within --converge, and that has to be what the ledger says.

With several targets it tells the convergence lag: how long after a write was acknowledged, and after it was sent, the events of
its cart show it at another target, of another region where there are several.

Servers may be killed, started again and cut off meanwhile, as long as they are all there in the end.

Exit codes: 0 all that was acknowledged is there, once; 1 the verification did not come to its end; 2 usage; 3 it is not, or an
--assert does not hold.`,
		Example: `  cartload verify --duration 1m --target http://10.0.0.7:8080 --target http://10.0.0.8:8080 --follow-ready
  cartload verify --target eu=http://10.0.0.7:8080 --target us=http://10.1.0.7:8080`,
		Args: targetArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.check(); err != nil {
				return err
			}
			conditions, err := parseAsserts(f.asserts, true, f.server.targets)
			if err != nil {
				return err
			}
			for _, c := range conditions {
				if !c.Lag {
					return fmt.Errorf("--assert: %q: a verification measures the convergence lag alone: %s", c.Text, result.LagHelp)
				}
			}
			return f.verify(cmd.Context(), conditions, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	f.flags(cmd.Flags())
	return cmd
}

func (f *verifyFlags) flags(flags *pflag.FlagSet) {
	flags.SortFlags = false
	f.server.flags(flags, "all have to show the same in the end")
	flags.DurationVarP(&f.Duration, "duration", "d", 30*time.Second, "how long clients write")
	flags.Int64VarP(&f.Writes, "writes", "n", 0, "end before --duration, as soon as so many writes are acknowledged; 0: do not")
	flags.IntVar(&f.Clients, "clients", 16, "clients, 1 to 10000, over all targets together; each makes one request at a time")
	flags.IntVar(&f.Carts, "carts", 24, "carts in use at a time, 1 to 10000; one in six belongs to one client, and all write to the others")
	flags.DurationVar(&f.Rest, "rest", 0, "how long a client pauses between two operations, on average")
	flags.DurationVar(&f.Timeout, "timeout", checker.DefaultTimeout, "how long one attempt may take")
	flags.DurationVar(&f.RetryFor, "retry-for", checker.DefaultPatience, "how long a request is repeated; then it counts as wrong")
	flags.BoolVar(&f.FollowReady, "follow-ready", false, "ask each target for /readyz, ten times a second, and send requests only where it says yes")
	flags.DurationVar(&f.Converge, "converge", 10*time.Second, "how long after the last answer all targets have to show the same")
	flags.Uint64Var(&f.Seed, "seed", 0, "`number` that the random choices of clients follow from; when they make them, time decides; 0: a new one")
	flags.StringArrayVar(&f.asserts, "assert", nil, "`condition` that the convergence lag has to hold: "+result.LagHelp+"; may be repeated")
	flags.StringVar(&f.historyFile, "ledger", "", "write all writes to this `file`, a JSON object a line: when each was begun and what became of it")
	f.out.flags(flags)
}

// besideLoad returns the options of a verification that goes on while others make the load: it makes some 100 operations a second.
func besideLoad(seed uint64) verify.Options {
	var f verifyFlags
	f.flags(pflag.NewFlagSet("", pflag.ContinueOnError)) // the defaults
	f.Seed = seed
	f.Clients, f.Carts, f.Rest = 8, 12, 80*time.Millisecond
	return f.Options
}

// check refuses flags that make no sense.
func (f *verifyFlags) check() error {
	switch {
	case f.Duration <= 0:
		return fmt.Errorf("--duration %s is not above 0", f.Duration)
	case f.Writes < 0:
		return fmt.Errorf("--writes %d is negative", f.Writes)
	case f.Clients < 1 || f.Clients > 10_000:
		return fmt.Errorf("--clients %d is not between 1 and 10000", f.Clients)
	case f.Carts < 1 || f.Carts > 10_000:
		return fmt.Errorf("--carts %d is not between 1 and 10000", f.Carts)
	case f.Rest < 0:
		return fmt.Errorf("--rest %s is negative", f.Rest)
	case f.Timeout <= 0:
		return fmt.Errorf("--timeout %s is not above 0", f.Timeout)
	case f.RetryFor <= 0:
		return fmt.Errorf("--retry-for %s is not above 0", f.RetryFor)
	case f.Converge <= 0:
		return fmt.Errorf("--converge %s is not above 0", f.Converge)
	}
	return nil
}

// verify runs a verification to its end, prints the outcome, and returns an error where the exit code is not 0.
func (f *verifyFlags) verify(ctx context.Context, conditions []result.Condition, stdout, stderr io.Writer) error {
	e, err := f.server.engine(stderr)
	if err != nil {
		return err
	}
	if err := f.out.check(f.historyFile); err != nil {
		return err
	}
	if err := e.Servers.Check(ctx); err != nil {
		return &exit{exitFailed, err}
	}
	w, err := verify.Start(ctx, e.Servers, f.Options)
	if err != nil {
		return &exit{exitFailed, err}
	}
	defer w.Stop()
	stop := progress.Show(w, stderr)
	w.Await(ctx)
	stop()
	v, err := w.Audit(ctx)
	if err != nil {
		return &exit{exitFailed, err}
	}
	err = errors.Join(v.Print(stdout), f.out.write(v))
	if f.historyFile != "" {
		err = errors.Join(err, w.WriteHistory(f.historyFile))
	}
	if err != nil {
		return &exit{exitFailed, err}
	}
	r := result.Result{Verification: v}
	r.Judge(conditions)
	return checkFailure(r.Broken())
}

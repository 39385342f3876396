package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/internal/workload"
)

// verifyFlags is what the command line says of a verification.
type verifyFlags struct {
	targets     []string
	duration    time.Duration
	writes      int64
	clients     int
	carts       int
	rest        time.Duration
	timeout     time.Duration
	retryFor    time.Duration
	followReady bool
	converge    time.Duration
	seed        uint64
	headers     []string
	header      http.Header // the same, read once: a file may be a pipe
	asserts     []string
	ledger      string
	json        string
}

func verifyCommand() *cobra.Command {
	var f verifyFlags
	cmd := &cobra.Command{
		Use:   "verify [flags]",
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
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.check(); err != nil {
				return err
			}
			conditions, err := parseAsserts(f.asserts, true, f.targets)
			if err != nil {
				return err
			}
			for _, c := range conditions {
				if !c.lag {
					return fmt.Errorf("--assert: %q: a verification measures the convergence lag alone: %s", c.text, lagHelp)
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
	flags.StringSliceVar(&f.targets, "target", []string{"http://127.0.0.1:8080"}, "base `[REGION=]URL` of cartd; may be repeated: all have to show the same in the end")
	flags.DurationVar(&f.duration, "duration", 30*time.Second, "how long clients write")
	flags.Int64Var(&f.writes, "writes", 0, "end before --duration, as soon as so many writes are acknowledged; 0: do not")
	flags.IntVar(&f.clients, "clients", 16, "clients, 1 to 10000, over all targets together; each makes one request at a time")
	flags.IntVar(&f.carts, "carts", 24, "carts in use at a time, 1 to 10000; one in six belongs to one client, and all write to the others")
	flags.DurationVar(&f.rest, "rest", 0, "how long a client pauses between two requests, on average")
	flags.DurationVar(&f.timeout, "timeout", workload.DefaultTimeout, "how long one attempt may take")
	flags.DurationVar(&f.retryFor, "retry-for", workload.DefaultPatience, "how long a request is repeated; then it counts as wrong")
	flags.BoolVar(&f.followReady, "follow-ready", false, "ask each target for /readyz, ten times a second, and send requests only where it says yes")
	flags.DurationVar(&f.converge, "converge", 10*time.Second, "how long after the last answer all targets have to show the same")
	flags.Uint64Var(&f.seed, "seed", 0, "`number` that the random choices of clients follow from; when they make them, time decides; 0: a new one")
	flags.StringArrayVarP(&f.headers, "header", "H", nil, headerHelp)
	flags.StringArrayVar(&f.asserts, "assert", nil, "`condition` that the convergence lag has to hold: "+lagHelp+"; may be repeated")
	flags.StringVar(&f.ledger, "ledger", "", "write all writes to this `file`, a JSON object a line: when each was begun and what became of it")
	flags.StringVar(&f.json, "json", "", "write the outcome to this `file`, too")
}

// besideLoad returns the flags of a verification that goes on while others make the load: it makes some 100 requests a second.
func besideLoad(targets, headers []string, seed uint64) *verifyFlags {
	var f verifyFlags
	f.flags(pflag.NewFlagSet("", pflag.ContinueOnError)) // the defaults
	f.targets, f.headers, f.seed = targets, headers, seed
	f.clients, f.carts, f.rest = 8, 12, 80*time.Millisecond
	return &f
}

// check refuses flags that make no sense.
func (f *verifyFlags) check() (err error) {
	switch {
	case f.duration <= 0:
		return fmt.Errorf("--duration %s is not above 0", f.duration)
	case f.writes < 0:
		return fmt.Errorf("--writes %d is negative", f.writes)
	case f.clients < 1 || f.clients > 10_000:
		return fmt.Errorf("--clients %d is not between 1 and 10000", f.clients)
	case f.carts < 1 || f.carts > 10_000:
		return fmt.Errorf("--carts %d is not between 1 and 10000", f.carts)
	case f.rest < 0:
		return fmt.Errorf("--rest %s is negative", f.rest)
	case f.timeout <= 0:
		return fmt.Errorf("--timeout %s is not above 0", f.timeout)
	case f.retryFor <= 0:
		return fmt.Errorf("--retry-for %s is not above 0", f.retryFor)
	case f.converge <= 0:
		return fmt.Errorf("--converge %s is not above 0", f.converge)
	}
	if f.header, err = headerOf(f.headers); err != nil {
		return err
	}
	_, err = parseTargets(f.targets)
	return err
}

// verify runs a verification to its end, prints the outcome, and returns an error where the exit code is not 0.
func (f *verifyFlags) verify(ctx context.Context, conditions []condition, stdout, stderr io.Writer) error {
	w, err := f.start(ctx)
	if err != nil {
		return &exit{exitFailed, err}
	}
	defer w.Stop()
	stop := showProgress(w, stderr)
	w.await(ctx)
	stop()
	v, err := w.audit(ctx)
	if err != nil {
		return &exit{exitFailed, err}
	}
	if err := v.print(stdout); err != nil {
		return &exit{exitFailed, err}
	}
	if f.ledger != "" {
		if err := w.writeLedger(f.ledger); err != nil {
			return &exit{exitFailed, err}
		}
	}
	if f.json != "" {
		if err := writeJSON(f.json, v); err != nil {
			return &exit{exitFailed, err}
		}
	}
	broken := (&result{Verification: v}).broken(conditions)
	if wrong := strings.Trim(v.wrong()+"; "+broken, "; "); wrong != "" {
		return &exit{exitWrong, errors.New(wrong)}
	}
	return nil
}

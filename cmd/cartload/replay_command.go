package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"cartd/internal/loadgen"
)

// replayFlags is what the command line says of a replay.
type replayFlags struct {
	targets     []string
	format      string
	concurrency int
	retryFor    time.Duration
	timeout     time.Duration
	context     bool
	followReady bool
	converge    time.Duration
	headers     []string
	header      http.Header // the same, read once: a file may be a pipe
	rate        string
	asserts     []string
	logs        []string
	json        string
}

func replayCommand() *cobra.Command {
	var f replayFlags
	cmd := &cobra.Command{
		Use:   "replay [flags] FILE…",
		Short: "Send a real shop's invoices as carts, read them back and compare",
		Long: `Sends a shop's invoices as carts, reads every cart back and compares it with what the file says.

The format online-retail is CSV with the columns of the UCI data set "Online Retail". An invoice is a
cart in GBP; its rows are sent in order: a positive quantity as an add with price and title, a negative
one as a decrement. A server that was started without --dev takes prices from back ends alone: give an API key
of scope storefront, as -H 'Authorization: Bearer KEY'.

Files may be UTF-8, UTF-16 or Windows-1252, with commas, semicolons or tabs, and a decimal point or comma.
Rows that no cart can hold are skipped and counted: adjustments of bad debt, negative prices, prices below
a penny, and quantities of 0 or beyond 9,999 either way.

Where targets are given with their regions, as eu=http://…, each country's invoices enter at one of
these: the countries are dealt out to the regions in the order in which both appear. Every cart is read
back from all targets of all regions. Those of the region that it entered at must show it at once, the
others within --converge of the last answer.

Requests are repeated until they are acknowledged, and latencies are until then. Without --rate each cart
sends its next row when it has the answer to the one before.

Exit codes: 0 all carts are as the file says; 1 the run did not come to its end; 2 usage; 3 a cart
differs, a request was refused or not acknowledged, or an --assert does not hold.`,
		Example: `  cartload replay --target eu=http://10.0.0.7:8080 --target us=http://10.1.0.7:8080 2011-*.csv`,
		Args: func(_ *cobra.Command, files []string) error {
			if len(files) == 0 {
				return errors.New("replay wants at least one file")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, files []string) error {
			r, conditions, err := f.check()
			if err != nil {
				return err
			}
			r.files = files
			return f.replay(cmd.Context(), r, conditions, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringSliceVar(&f.targets, "target", []string{"http://127.0.0.1:8080"}, "base `[REGION=]URL` of cartd; may be repeated: requests hop from one to the next, of one region")
	flags.StringVar(&f.format, "format", "online-retail", "`format` of the files: online-retail")
	flags.IntVar(&f.concurrency, "concurrency", 8, "carts that are sent at a time, 1 to 10000, over all targets together; each has one request at a time")
	flags.DurationVar(&f.retryFor, "retry-for", time.Minute, "how long a request is retried; 0: not at all")
	flags.DurationVar(&f.timeout, "timeout", 10*time.Second, "how long one attempt may take")
	flags.BoolVar(&f.context, "context", true, "echo Cart-Context, so that each request sees what those before did, whichever target it goes to")
	flags.BoolVar(&f.followReady, "follow-ready", false, "ask each target for /readyz, ten times a second, and send requests only where it says yes")
	flags.DurationVar(&f.converge, "converge", 10*time.Second, "how long after the last answer a cart may be missing or older in other regions than its own")
	flags.StringArrayVarP(&f.headers, "header", "H", nil, headerHelp)
	flags.StringVar(&f.rate, "rate", "", "`requests` a second, as 200 or 1.5k, over all carts; without it as fast as answers come")
	flags.StringArrayVar(&f.asserts, "assert", nil, "`condition` that the result has to hold: "+conditionHelp+"; may be repeated")
	flags.StringArrayVar(&f.logs, "log", nil, logHelp)
	flags.StringVar(&f.json, "json", "", "write the result to this `file`, too, for cartload compare and cartload report")
	return cmd
}

// check refuses flags that make no sense, and returns the replay without its files.
func (f *replayFlags) check() (r *replay, conditions []condition, err error) {
	switch {
	case f.format != "online-retail":
		return nil, nil, fmt.Errorf("--format %q is unknown: it is online-retail", f.format)
	case f.concurrency < 1 || f.concurrency > 10_000:
		return nil, nil, fmt.Errorf("--concurrency %d is not between 1 and 10000", f.concurrency)
	case f.retryFor < 0:
		return nil, nil, fmt.Errorf("--retry-for %s is negative", f.retryFor)
	case f.timeout <= 0:
		return nil, nil, fmt.Errorf("--timeout %s is not above 0", f.timeout)
	case f.converge < 0:
		return nil, nil, fmt.Errorf("--converge %s is negative", f.converge)
	}
	r = &replay{converge: f.converge}
	if f.rate != "" {
		if r.rate, err = loadgen.ParseRate(f.rate); err != nil || r.rate == 0 {
			return nil, nil, fmt.Errorf("--rate %q is no rate above 0, as 200 or 1.5k", f.rate)
		}
	}
	if r.regions, err = parseTargets(f.targets); err != nil {
		return nil, nil, err
	}
	if f.header, err = headerOf(f.headers); err != nil {
		return nil, nil, err
	}
	if conditions, err = parseAsserts(f.asserts, false, f.targets); err != nil {
		return nil, nil, err
	}
	return r, conditions, checkLogs(f.logs)
}

// replay runs a replay to its end, prints the result, and returns an error where the exit code is not 0.
func (f *replayFlags) replay(ctx context.Context, r *replay, conditions []condition, stdout, stderr io.Writer) error {
	var err error
	if r.size, err = measure(ctx, r.files); err != nil {
		return &exit{exitFailed, err}
	}
	targets := allTargets(r.regions)
	if err := checkListening(ctx, targets); err != nil {
		return &exit{exitFailed, err}
	}
	logs, err := openLogs(f.logs)
	if err != nil {
		return &exit{exitFailed, err}
	}
	transport := newTransport(f.concurrency)
	defer transport.CloseIdleConnections()
	r.client = newClient(transport, targets, f.timeout, f.retryFor, f.context)
	r.client.header = f.header
	if f.followReady {
		stop := r.client.followReadiness(ctx)
		defer stop()
	}
	result, err := r.run(ctx, engine{targets: targets, servers: serversHere(targets), logs: logs, stderr: stderr}, f.concurrency)
	if result == nil {
		return &exit{exitFailed, errors.Join(err, logs.close())}
	}
	return result.tell(errors.Join(err, logs.close()), conditions, f.json, stdout)
}

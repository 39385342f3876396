package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/replay"
	"cartd/internal/cartload/result"
)

// replayFlags is what the command line says of a replay.
type replayFlags struct {
	replay.Options
	server   serverFlags
	out      outputFlags
	format   string
	rateText string
	asserts  []string
	logs     []string
}

func replayCommand() *cobra.Command {
	var f replayFlags
	cmd := &cobra.Command{
		Use:   "replay [flags] [URL…] FILE…",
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
		Args: func(cmd *cobra.Command, args []string) error {
			var targets []string
			for _, arg := range args {
				if strings.Contains(arg, "://") {
					targets = append(targets, arg)
				} else {
					f.Files = append(f.Files, arg)
				}
			}
			if len(f.Files) == 0 {
				return errors.New("replay wants at least one file")
			}
			return targetArgs(cmd, targets)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			conditions, err := f.check()
			if err != nil {
				return err
			}
			e, err := f.server.engine(cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			if err := f.out.check(f.logs...); err != nil {
				return err
			}
			return f.replay(cmd.Context(), e, conditions, cmd.OutOrStdout())
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	f.server.flags(flags, "requests hop from one to the next, of one region")
	f.server.usageFlags(flags)
	flags.StringVar(&f.format, "format", "online-retail", "`format` of the files: online-retail")
	flags.IntVar(&f.Concurrency, "concurrency", 8, "carts that are sent at a time, 1 to 10000, over all targets together; each has one request at a time")
	flags.DurationVar(&f.RetryFor, "retry-for", time.Minute, "how long a request is retried; 0: not at all")
	flags.DurationVar(&f.Timeout, "timeout", 10*time.Second, "how long one attempt may take")
	flags.BoolVar(&f.Context, "context", true, "echo Cart-Context, so that each request sees what those before did, whichever target it goes to")
	flags.BoolVar(&f.FollowReady, "follow-ready", false, "ask each target for /readyz, ten times a second, and send requests only where it says yes")
	flags.DurationVar(&f.Converge, "converge", 10*time.Second, "how long after the last answer a cart may be missing or older in other regions than its own")
	flags.StringVar(&f.rateText, "rate", "", "`requests` a second, as 200 or 1.5k, over all carts; without it as fast as answers come")
	flags.StringArrayVar(&f.asserts, "assert", nil, "`condition` that the result has to hold: "+result.ConditionHelp+"; may be repeated")
	flags.StringArrayVar(&f.logs, "log", nil, logHelp)
	f.out.flags(flags)
	return cmd
}

// check refuses flags that make no sense, and returns the conditions.
func (f *replayFlags) check() (conditions []result.Condition, err error) {
	switch {
	case f.format != "online-retail":
		return nil, fmt.Errorf("--format %q is unknown: it is online-retail", f.format)
	case f.Concurrency < 1 || f.Concurrency > 10_000:
		return nil, fmt.Errorf("--concurrency %d is not between 1 and 10000", f.Concurrency)
	case f.RetryFor < 0:
		return nil, fmt.Errorf("--retry-for %s is negative", f.RetryFor)
	case f.Timeout <= 0:
		return nil, fmt.Errorf("--timeout %s is not above 0", f.Timeout)
	case f.Converge < 0:
		return nil, fmt.Errorf("--converge %s is negative", f.Converge)
	}
	if f.rateText != "" {
		if f.Rate, err = driver.ParseRate(f.rateText); err != nil || f.Rate == 0 {
			return nil, fmt.Errorf("--rate %q is no rate above 0, as 200 or 1.5k", f.rateText)
		}
	}
	if slices.Contains(f.Files, f.out.csv) {
		return nil, fmt.Errorf("--csv %s would overwrite a file that is replayed", f.out.csv)
	}
	if conditions, err = parseAsserts(f.asserts, false, nil); err != nil {
		return nil, err
	}
	return conditions, meter.CheckLogs(f.logs)
}

// replay runs a replay to its end, prints the result, and returns an error if the exit code is not 0.
func (f *replayFlags) replay(ctx context.Context, e meter.Engine, conditions []result.Condition, stdout io.Writer) error {
	invoices, err := replay.New(ctx, f.Options)
	if err == nil {
		err = e.Prepare(ctx)
	}
	if err == nil {
		e.Logs, err = meter.OpenLogs(f.logs)
	}
	if err != nil {
		return &exit{exitFailed, err}
	}
	r, err := invoices.Run(ctx, e)
	r.Judge(conditions)
	return f.out.finish(r, errors.Join(err, e.Logs.Close()), stdout)
}

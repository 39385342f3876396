package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"cartd/internal/cartload/display"
	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/result"
	"cartd/internal/cartload/shop"
)

// findMaxFlags holds the flags of cartload find-max.
type findMaxFlags struct {
	loadFlags
	slo       string
	from      string
	duration  time.Duration
	precision float64
	confirm   int
	out       outputFlags
}

func findMaxCommand() *cobra.Command {
	var f findMaxFlags
	cmd := &cobra.Command{
		Use:   "find-max [flags] [URL…]",
		Short: "Find the highest request rate that meets a latency objective",
		Long: `Finds the highest request rate at which all conditions of --slo hold.

The rate doubles until the conditions fail. The search then bisects between the highest passing and the lowest failing rate
until the gap is below --precision. A rate fails only if it fails twice in a row, because another process on the machine may
have disturbed one run. The final rate must pass --confirm more times. Each rate gets a warm-up of one fifth of --duration.

The load is the same as in cartload run. The generator may reach its limit before the servers do; cartload calibrate measures
that limit. The rate also cannot exceed --connections divided by the response time. A line on stderr says if that may have
limited the result.

Exit codes: 0 a rate was found; 1 the search did not finish; 2 usage error; 3 the conditions do not hold at any rate.`,
		Example: `  cartload find-max --slo 'p99<20ms,err<0.1%' --from 1k`,
		Args:    targetArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			slo, err := result.ParseConditions(f.slo)
			if err == nil {
				err = checkLag(slo, lagSource{})
			}
			if err != nil {
				return fmt.Errorf("--slo: %w", err)
			}
			from, err := driver.ParseRate(f.from)
			switch {
			case err != nil:
				return fmt.Errorf("--from: %w", err)
			case from < 1:
				return errors.New("--from must be at least 1")
			case f.duration <= 0:
				return fmt.Errorf("--duration %s must be above 0", f.duration)
			case !(f.precision >= 1 && f.precision <= 50):
				return fmt.Errorf("--precision %v must be between 1 and 50", f.precision)
			case f.confirm < 0:
				return fmt.Errorf("--confirm %d must not be negative", f.confirm)
			}
			e, err := f.check(cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			if err := f.out.check(); err != nil {
				return err
			}
			return f.find(cmd.Context(), e, slo, from, cmd.OutOrStdout())
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&f.slo, "slo", "p99<20ms,err<0.1%", "comma-separated `conditions` that a rate must meet: "+result.ConditionHelp)
	flags.StringVar(&f.from, "from", "500", "initial rate in `requests` per second, at least 1")
	flags.DurationVarP(&f.duration, "duration", "d", 10*time.Second, "how long each rate is measured")
	flags.Float64Var(&f.precision, "precision", 5, "precision of the result in `percent`, 1 to 50")
	flags.IntVar(&f.confirm, "confirm", 2, "number of extra runs in which the final rate must pass")
	f.out.flags(flags)
	f.flags(flags)
	return cmd
}

// searchResult is the output of cartload find-max.
type searchResult struct {
	SLO    string  `json:"slo"`
	Rate   float64 `json:"rate"` // highest rate per second that meets the SLO; 0 if none does
	Probes []probe `json:"probes"`
}

// Records returns the latency tables of all probes as CSV records, with a header.
func (search searchResult) Records() [][]string {
	records := [][]string{append([]string{"rate", "held"}, new(result.Result).Records()[0]...)}
	for _, p := range search.Probes {
		for _, record := range p.Result.Records()[1:] {
			records = append(records, append([]string{fmt.Sprintf("%.3f", p.Rate), strconv.FormatBool(p.Held)}, record...))
		}
	}
	return records
}

// probe is one measurement at one rate.
type probe struct {
	Rate   float64        `json:"rate"`
	Held   bool           `json:"held"`
	Result *result.Result `json:"result"`
}

func (f *findMaxFlags) find(ctx context.Context, e meter.Engine, slo []result.Condition, from float64, stdout io.Writer) error {
	g, err := shop.Open(ctx, f.options, e)
	if err != nil {
		return &exit{exitFailed, err}
	}
	defer g.Close()
	search := searchResult{SLO: f.slo}
	search.Rate, err = meter.FindMax(from, f.precision/100, f.confirm, func(rate float64) (bool, error) {
		what := fmt.Sprintf("%.0f per second", rate)
		if _, err := g.Run(ctx, meter.Load{Schedule: f.steady(rate, f.duration/5), Title: what}); err != nil {
			return false, err
		}
		r, err := g.Run(ctx, meter.Load{Schedule: f.steady(rate, f.duration), While: slo, Title: what})
		if err != nil {
			return false, err
		}
		r.Judge(slo)
		wrong := r.Broken()
		search.Probes = append(search.Probes, probe{rate, wrong == "", r})
		said := "holds"
		if wrong != "" {
			said = wrong
		}
		_, err = fmt.Fprintf(stdout, "%8s per second: p50 %.2f ms, p99 %.2f ms; %s\n", display.Thousands(int64(rate)), r.All.P50, r.All.P99, said)
		return wrong == "", err
	})
	if err != nil {
		return &exit{exitFailed, err}
	}
	if err := f.out.write(search); err != nil {
		return &exit{exitFailed, err}
	}

	if search.Rate > 0 {
		fmt.Fprintf(stdout, "\n%s holds up to %s requests per second.\n", f.slo, display.Thousands(int64(search.Rate)))
	}
	if hint := search.connectionsHint(); hint != "" {
		fmt.Fprintln(e.Stderr, "cartload: "+hint) // the result stays the last line of stdout
	}

	if search.Rate == 0 {
		return &exit{exitWrong, fmt.Errorf("%s does not hold at any rate", f.slo)}
	}
	return nil
}

package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/cart/rules"
	"cartd/internal/cartload/launch"
)

// launchFlags holds the flags of cartload launch.
type launchFlags struct {
	launch.Options
	server    serverFlags
	out       outputFlags
	confirmed bool
}

const maxLaunchClients = 10_000

func launchCommand() *cobra.Command {
	var f launchFlags
	cmd := &cobra.Command{
		Use:   "launch --sku SKU --yes [flags] [URL…]",
		Short: "Rehearse the launch of a limited product, with real sales",
		Long: `Sends a crowd of guests after a product that has a sales limit. Each wants one unit, and goes through cart, quote, address,
opening, payment attempt and completion. A shopper leaves when told that it is sold out, and waits if others are paying for the
last units. Some payments are declined or abandoned.

With --elements, each shopper sends what cartd's elements send in a browser, which shows whether the shop's quote endpoint and
proxy keep up. An Origin in --header adds the browser's preflights.

No money moves, but the sales are real: they count toward the limit for good, and the shop gets their webhooks. Their order ids
begin with cartload-. Use a product that exists only for the rehearsal. The command needs a storefront key in --header. It
cancels the checkouts that it does not complete, also when it is interrupted.

Exit codes: 0 the limit held; 1 the launch did not finish, or nobody could pay; 2 usage error; 3 more was sold than the limit.`,
		Example: `  cartload launch --sku REHEARSAL --yes -H @headers.txt --shoppers 5k --json launch.json
  cartload launch --sku REHEARSAL --yes -H @headers.txt --target eu=http://10.0.0.7:8080 --target us=http://10.1.0.7:8080`,
		Args: targetArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	f.flags(cmd.Flags())
	return cmd
}

func (f *launchFlags) flags(flags *pflag.FlagSet) {
	flags.SortFlags = false
	flags.StringVar(&f.SKU, "sku", "", "`SKU` of the limited product; required")
	flags.BoolVar(&f.confirmed, "yes", false, "confirm that the product's units may be sold for good; required")
	f.server.flags(flags, "shoppers are spread evenly over regions, and stay in their region")
	flags.StringVar(&f.Currency, "currency", "EUR", "currency `code` of the carts")
	flags.IntVar(&f.Shoppers, "shoppers", 500, "number of shoppers, 1 to 1m")
	flags.DurationVarP(&f.Duration, "duration", "d", 20*time.Second, "period over which the shoppers arrive")
	flags.IntVar(&f.Clients, "clients", 64, "most shoppers on their way to a payment at once, 1 to 10000; further arrivals wait")
	flags.BoolVar(&f.Elements, "elements", false, "send the elements' visits, with event streams and a quote for each field; --clients then defaults to 10000")
	flags.Float64Var(&f.Buyers, "buyers", 0.25, "with --elements, `share` of the shoppers who go on from the cart to the form")
	flags.DurationVar(&f.ThinkTime, "think-time", 1500*time.Millisecond, "with --elements, a shopper's pause after an add or a field")
	flags.Float64Var(&f.Decline, "decline", 0.1, "`share` of the payments that are declined")
	flags.Float64Var(&f.Abandon, "abandon", 0.05, "`share` of the payments that are abandoned")
	flags.DurationVar(&f.PayTime, "pay-time", time.Second, "how long a payment takes")
	flags.DurationVar(&f.AbandonAfter, "abandon-after", 5*time.Second, "how long an abandoned payment holds its unit; stands for --checkout-ttl")
	flags.StringVar(&f.Details, "details", "", "`JSON` with which shoppers update their carts; an email and a shipping_address in Germany if unset")
	flags.DurationVar(&f.Timeout, "timeout", 10*time.Second, "timeout of one request")
	flags.DurationVar(&f.RetryFor, "retry-for", time.Minute, "how long a request is retried, and how long a shopper waits for other payments")
	flags.Uint64Var(&f.Seed, "seed", 0, "seed `number` that decides whose payment fails; 0 picks a new seed")
	f.out.flags(flags)
}

func (f *launchFlags) check(flags *pflag.FlagSet) error {
	shapesVisits := flags.Changed("buyers") || flags.Changed("think-time")
	buyersFit := f.Buyers > 0 && f.Buyers <= 1
	sharesFit := f.Decline >= 0 && f.Abandon >= 0 && f.Decline+f.Abandon <= 1
	switch {
	case f.SKU == "":
		return errors.New("--sku must name the limited product")
	case rules.CheckCurrency(f.Currency) != nil:
		return fmt.Errorf("--currency %q must be a code such as EUR", f.Currency)
	case f.Shoppers < 1 || f.Shoppers > 1_000_000:
		return fmt.Errorf("--shoppers %d must be between 1 and 1m", f.Shoppers)
	case f.Clients < 1 || f.Clients > maxLaunchClients:
		return fmt.Errorf("--clients %d must be between 1 and 10000", f.Clients)
	case shapesVisits && !f.Elements:
		return errors.New("--buyers and --think-time need --elements")
	case !buyersFit:
		return fmt.Errorf("--buyers %v must be a share above 0 and at most 1", f.Buyers)
	case f.ThinkTime < 0:
		return fmt.Errorf("--think-time %s must not be negative", f.ThinkTime)
	case !sharesFit:
		return errors.New("--decline and --abandon must be shares such as 0.1, and at most 1 together")
	case min(f.Duration, f.PayTime, f.AbandonAfter, f.RetryFor) < 0:
		return errors.New("--duration, --pay-time, --abandon-after and --retry-for must not be negative")
	case f.Timeout <= 0:
		return fmt.Errorf("--timeout %s must be above 0", f.Timeout)
	case json.Unmarshal([]byte(f.Details), new(map[string]any)) != nil:
		return errors.New(`--details must be a JSON object, such as '{"shipping_address":{"country":"US"}}'`)
	case !f.confirmed:
		return fmt.Errorf("this makes real sales of %s, which use up its limit and reach the shop's webhook; confirm with --yes", f.SKU)
	}
	return f.out.check()
}

func (f *launchFlags) run(cmd *cobra.Command) error {
	f.Details = cmp.Or(f.Details, launch.DefaultDetails)
	f.Seed = cmp.Or(f.Seed, uint64(rand.Uint32())+1)
	if f.Elements && !cmd.Flags().Changed("clients") {
		f.Clients = maxLaunchClients // a visit takes seconds, so the usual default would delay the arrivals
	}
	if err := f.check(cmd.Flags()); err != nil {
		return err
	}
	engine, err := f.server.engine(cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	if err := engine.Servers.Check(cmd.Context()); err != nil {
		return &exit{exitFailed, err}
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "launching %s: %d shoppers arrive within %v\n", f.SKU, f.Shoppers, f.Duration)
	r, err := launch.Run(cmd.Context(), engine.Servers, f.Options)
	if r != nil {
		err = errors.Join(err, f.out.saveAndPrint(r, cmd.OutOrStdout()))
		if oversale := checkFailure(r.Broken()); oversale != nil {
			return errors.Join(oversale, err)
		}
	}
	if err != nil {
		return &exit{exitFailed, err}
	}
	return nil
}

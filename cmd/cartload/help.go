package main

import (
	"github.com/spf13/cobra"

	"cartd/internal/base/program"
)

// helpWidth is the column at which flag help wraps.
const helpWidth = 120

// groupFlags makes the help of the commands with many flags list them by group.
func groupFlags(root *cobra.Command) {
	groups := flagGroups()
	for _, cmd := range root.Commands() {
		if g, ok := groups[cmd.Name()]; ok {
			program.GroupFlags(cmd, helpWidth, g)
		}
	}
}

// flagGroups returns the groups of each command that has many flags, by the command's name.
func flagGroups() map[string][]program.FlagGroup {
	group := func(title string, flags ...string) program.FlagGroup {
		return program.FlagGroup{Title: title, Flags: flags}
	}
	servers := group("Servers", "target", "header", "http2", "ca-file")
	usage := group("Server CPU and memory", "admin", "server-pid")
	shoppers := group("Shoppers and carts",
		"mix", "carts", "cart-lines", "cart-writes", "cart-skew", "products", "product-skew", "prices", "shoppers", "weights", "seed")

	return map[string][]program.FlagGroup{
		"run": {
			group("Load", "rate", "closed", "duration", "requests", "connections", "stages", "arrivals", "warm-up", "timeout"),
			servers,
			group("Checks", "assert", "early-stop", "verify"),
			group("Output", "json", "csv", "log"),
			shoppers,
			group("Rounds and comparison", "rounds", "against", "against-admin", "fail-if"),
			usage,
		},
		"find-max": {
			group("Search", "slo", "from", "duration", "precision", "confirm"),
			group("Load", "connections", "arrivals", "timeout"),
			servers,
			group("Output", "json", "csv"),
			shoppers,
			usage,
		},
		"verify": {
			group("Load", "duration", "writes", "clients", "carts", "rest", "seed"),
			servers,
			group("Retries", "follow-ready", "timeout", "retry-for"),
			group("Checks", "converge", "assert"),
			group("Output", "json", "csv", "ledger"),
		},
		"replay": {
			group("Load", "format", "rate", "concurrency", "context"),
			servers,
			group("Retries", "follow-ready", "timeout", "retry-for"),
			group("Checks", "converge", "assert"),
			group("Output", "json", "csv", "log"),
			group("Shop endpoints", "shop-listen", "shop-secret-file", "shop-outage"),
			usage,
		},
		"launch": {
			group("Product", "sku", "yes", "currency"),
			servers,
			group("Crowd", "shoppers", "duration", "clients", "details", "seed"),
			group("Browser visits", "elements", "buyers", "think-time"),
			group("Payments", "decline", "abandon", "pay-time", "abandon-after"),
			group("Retries", "timeout", "retry-for"),
			group("Output", "json", "csv"),
		},
	}
}

package cli

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"cartd/internal/base/program"
	"cartd/internal/node"
	"cartd/internal/ops/setup"
)

const defaultSetupDir = "cartd-setup"

func initCommand(environ []string) *cobra.Command {
	var p setup.Plan
	var shop shopFlags
	cmd := &cobra.Command{
		Use:   "init [DIR]",
		Short: "Write the secrets and settings for a new node or region",
		Long: "Write new secrets and a commented settings file to DIR (default " + defaultSetupDir + "), " +
			"and print the next steps. The files are\n" +
			"for one node or, with --nodes, for a region. No file is ever overwritten.\n\n" +
			"With --shop and --url, the setup is complete for a real shop: its origin, endpoints and login, stock and sales limits,\n" +
			"the back-office page, and the configuration of a proxy for HTTPS. See docs/one-server.md. To try a shop on\n" +
			"this machine, both can be addresses like http://127.0.0.1:8000; see docs/first-shop.md.\n\n" +
			"A shop that already runs cartd must keep its secrets, or its customers lose their carts. Pass --secrets-from when\n" +
			"you move from one node to a region.\n\n" +
			"With --add-to, the files are for another region of a shop. It gets the same settings, keys and ledger, and DIR also\n" +
			"has new settings for the existing regions. To rehearse regions on this machine, add --in-place. See docs/regions.md.",
		Args: usageArgs(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			p.Dir = defaultSetupDir
			if len(args) > 0 {
				p.Dir = args[0]
			}
			if err := fromEnvironment(cmd, environ); err != nil {
				return usageError{err}
			}
			if err := checkPlan(p, cmd.Flags().Changed); err != nil {
				return usageError{err}
			}
			p.Shop, err = shop.plan(p, cmd.Flags().Changed)
			if err != nil {
				return usageError{err}
			}
			if p.InPlace {
				p.Dir, err = filepath.Abs(p.Dir)
				if err != nil {
					return err
				}
			}
			report, err := p.Write()
			if err != nil {
				return err
			}
			_, err = io.WriteString(cmd.OutOrStdout(), report)
			return err
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&p.Nodes, "nodes", nil,
		"IP addresses or host names at which the region's nodes reach each other, or with --in-place addresses such as 127.0.0.1:8080; "+
			"may be repeated (default: one standalone node)")
	f.StringVar(&p.Region, "region", node.Defaults().Cluster.Region, "name of the region; choose it well, because renaming needs a full stop")
	f.StringVar(&p.DatabaseURL, databaseURLFlag, "", "PostgreSQL database of the nodes; required with --nodes")
	f.StringVar(&p.SecretsFrom, "secrets-from", "",
		"directory with the customer.key and other key files of existing nodes, such as /etc/cartd; only missing keys are generated")
	f.BoolVar(&p.InPlace, "in-place", false, "for nodes on this machine without the packages: use the files in DIR instead of in /etc/cartd")
	f.StringArrayVar(&p.AddTo, "add-to", nil,
		"directory with the cartd.env and keys of an existing region, such as a copy of a node's /etc/cartd; repeat it for each region")
	f.BoolVar(&p.NoCheckout, "no-checkout", false,
		"with --add-to, for a shop that has its own checkout: the regions get no ledger, so they share no database")
	for _, name := range []string{"nodes", "region", "secrets-from", "in-place", "add-to", "no-checkout"} {
		program.NoVariable(f.Lookup(name))
	}
	shop.flags(f)
	return cmd
}

func checkPlan(p setup.Plan, given func(flag string) bool) error {
	if err := checkNodes(p); err != nil {
		return err
	}

	wantsRegion := given("region") || given("nodes") || given("add-to")
	switch region := len(p.Nodes) > 0; {
	case p.Dir == "":
		return errors.New("DIR must not be empty")
	case given("secrets-from") && p.SecretsFrom == "":
		return errors.New("--secrets-from must not be empty")
	case wantsRegion && !region:
		return errors.New("a region needs --nodes, such as 10.0.0.7,10.0.0.8,10.0.0.9")
	case given("add-to") && given("secrets-from"):
		return errors.New("--add-to contradicts --secrets-from, because it takes the secrets of the existing region")
	case p.NoCheckout && !given("add-to"):
		return errors.New("--no-checkout needs --add-to; a single region needs no setting to do without checkouts")
	case given("add-to") && !given("region"):
		return errors.New("--add-to needs --region, the name of the new region")
	case region && !given(databaseURLFlag):
		return errors.New("a region needs a PostgreSQL database; set CARTD_DATABASE_URL")
	case !given("region") && p.JoinsCluster():
		return errors.New("--secrets-from has a cluster key, so set --region: " +
			"the name of that region for more of its nodes; for another region, use --add-to instead")
	case !isName(p.Region) || p.Region == "":
		return fmt.Errorf("--region is %q; it must be 1 to 64 letters, digits, dots, hyphens or underscores", p.Region)
	case given(databaseURLFlag):
		return checkDatabaseURL(p.DatabaseURL)
	}
	return nil
}

func checkNodes(p setup.Plan) error {
	if p.InPlace {
		return setup.CheckRehearsalNodes(p.Nodes)
	}

	for i, host := range p.Nodes {
		valid := isHost(host) && host[0] != '.' && host[0] != '-'
		if !valid {
			return fmt.Errorf("--nodes has %q; it must list IP addresses or host names without a port, such as 10.0.0.7,10.0.0.8,10.0.0.9; "+
				"for several nodes on this machine, add --in-place", host)
		}
		if slices.Contains(p.Nodes[:i], host) {
			return fmt.Errorf("--nodes has %s twice; each node needs its own address", host)
		}
	}
	return nil
}

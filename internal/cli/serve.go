package cli

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/cobra"

	"cartd/internal/base/fileutil"
	"cartd/internal/node"
	"cartd/internal/ops/status"
	"cartd/internal/sampleshop"
)

// exitFilesDeleted tells a supervisor not to restart the node. Its directory may be gone, and it would start as an empty shop.
const exitFilesDeleted exitCode = 5

func serveCommand(environ []string) *cobra.Command {
	var c config
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: "Run a node. It stores carts in an SQLite file, or in PostgreSQL with --database-url.\n\n" +
			"With a cluster key, nodes find each other through --join and form a region. Any node accepts any write, and\n" +
			"acknowledges it once enough nodes hold it.\n\n" +
			"Each flag also has an environment variable, such as CARTD_DATA_DIR for --data-dir. Flags override environment\nvariables.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.load(cmd, environ); err != nil {
				return err
			}
			if err := node.CheckStore(cmd.Context(), c.node()); err != nil {
				return usageError{err}
			}
			return serve(cmd, c, environ, commandLogger(cmd))
		},
	}
	c.addTo(cmd)
	return cmd
}

func serve(cmd *cobra.Command, c config, environ []string, log *slog.Logger) error {
	hangup := make(chan os.Signal, 1) // never read: it only keeps SIGHUP, which reloads files, from killing the process
	signal.Notify(hangup, syscall.SIGHUP)
	defer signal.Stop(hangup)
	limit := memoryLimit(memlimit.FromCgroup)
	c.fitInto(limit, cmd.Flags().Changed, log)
	c.fitIntoMachine(memoryLimit(memlimit.FromSystem), cmd.Flags().Changed, log)
	c.warnAboutPlatformStore(log)
	ballast := ballastSize(c.memory, environ)
	defer runtime.KeepAlive(allocateBallast(ballast))
	defer c.followContainer(limit, ballast, environ)()
	if c.wantsSampleShop() {
		stop, err := c.shop.startSample(c.wantsTestBank())
		if err != nil {
			return fmt.Errorf("cannot start the sample shop: %w", err)
		}
		defer stop()
		c.agents.useSampleShop()
	}
	n, err := node.Start(cmd.Context(), c.node(), log)
	switch {
	case errors.Is(err, node.ErrInterrupted):
		log.Info("stopped", "reason", err)
		return nil
	case errors.As(err, new(node.ConfigError)):
		return usageError{err}
	case err != nil:
		return err
	}
	if isTerminal(cmd.OutOrStdout()) {
		banner(cmd.OutOrStdout(), c, n)
	} else {
		log.Info("serving", append([]any{
			"version", version(), "listen", n.Addr().String(), "tls", c.public.certificate != nil,
			"admin_listen", n.AdminAddr().String(), "store", n.StoredIn(),
		}, clusterAttrs(n)...)...)
	}
	defer n.NotifySystemd()()
	if err := n.Wait(cmd.Context()); err != nil {
		log.Error("stopping", "error", err)
		stopErr := n.Stop() // usually the same failure again
		switch {
		case errors.Is(err, fileutil.ErrDeleted):
			return exitFilesDeleted
		case errors.Is(stopErr, fileutil.ErrDeleted):
			log.Error("stopped, but not cleanly", "error", stopErr)
			return exitFilesDeleted
		}
		return err
	}

	log.Info("stopping", "reason", "signal")
	switch err := n.Stop(); {
	case errors.Is(err, fileutil.ErrDeleted):
		log.Error("stopped, but not cleanly", "error", err)
		return exitFilesDeleted
	case err != nil:
		return fmt.Errorf("stopped, but not cleanly: %w", err)
	}
	log.Info("stopped")
	return nil
}

// warnAboutPlatformStore warns if a node on a platform has no database, because its disk is usually temporary.
func (c *config) warnAboutPlatformStore(log *slog.Logger) {
	if c.platformEnv && c.databaseURL == "" {
		log.Warn("--platform-env: DATABASE_URL is not set, so carts are stored in --data-dir; unless that is a volume, the next deploy loses them",
			"data_dir", c.dataDir)
	}
}

// clusterAttrs returns log attributes with the node's region, zone, start id and peer addresses, or nil for a
// standalone node.
func clusterAttrs(n *node.Node) []any {
	if n.Region() == nil {
		return nil
	}
	s := n.Region().Status()
	attrs := []any{
		"region", s.Self.Region, "zone", s.Self.Zone, "start_id", status.StartID(s.Self.Start),
		"gossip", s.Self.GossipAddr, "link", s.Self.LinkAddr,
	}
	if s.WANAddr != "" {
		attrs = append(attrs, "wan", s.WANAddr)
	}
	return attrs
}

func banner(w io.Writer, c config, n *node.Node) {
	public := fmt.Sprintf("%s%s", c.public.scheme(), n.Addr())
	fmt.Fprintf(w, "cartd %s\n", version())
	fmt.Fprintf(w, "  API       %s   (reference: %s/docs)\n", public, public)
	fmt.Fprintf(w, "  admin     http://%s/readyz\n", n.AdminAddr())
	fmt.Fprintf(w, "  store     %s, with up to %s of carts in memory\n", n.StoredIn(), c.memory)

	if c.shop.Sample != nil {
		if c.public.shopPage {
			fmt.Fprintf(w, "  shop      %s/   (a sample shop)\n", public)
		}
		fmt.Fprintf(w, "  samples   SKUs such as %sMUG, priced only in %s\n", sampleshop.Prefix, sampleshop.Currency)
	}
	if n.Region() != nil {
		self := n.Region().Status().Self
		fmt.Fprintf(w, "  region    %s, as %s; links at %s\n", self.Region, self.Name, self.LinkAddr)
	}
}

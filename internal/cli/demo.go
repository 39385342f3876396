package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/internal/base/loopback"
	"cartd/internal/base/program"
	"cartd/internal/demo"
	"cartd/web"
)

// The demo's background load, as total requests per second and the fraction of them that are reads.
const (
	demoRate  = 20
	demoReads = 0.7
)

func demoCommand() *cobra.Command {
	var c demoConfig
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run several regions on this machine, with a web page that shows them",
		Long: "Run several regions in this process, with realistic latencies between them. A web page shows their carts and lets\n" +
			"you cut or slow down links and kill nodes. Data is discarded at exit unless --data-dir is set.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.check(cmd.Flags().Changed); err != nil {
				return usageError{err}
			}
			return runDemo(cmd, c)
		},
	}
	c.flags(cmd.Flags())
	cmd.Flags().VisitAll(program.NoVariable)
	return cmd
}

// demoAuditTimeout bounds the final check of the background load's carts. After a partition, they may need 5 s to
// converge.
const demoAuditTimeout = 6 * time.Second

// runDemo runs the demo until the command's context is done.
func runDemo(cmd *cobra.Command, c demoConfig) (err error) {
	began := time.Now()
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", c.port))
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("port %d is in use; choose another with --port, or any free one with --port 0", c.port)
	}
	if err != nil {
		return err
	}
	defer func() { _ = listener.Close() }() // already closed if the server ran
	if c.dataDir == "" {
		c.dataDir, err = os.MkdirTemp("", "cartd-demo-")
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(c.dataDir)) }()
	}
	file, err := openDemoLog(c.dataDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	log := slog.New(slog.NewTextHandler(file, nil))
	cluster, err := startDemo(cmd.Context(), c, log)
	switch {
	case err != nil && cmd.Context().Err() != nil:
		return nil // interrupted during startup
	case err != nil:
		return err
	}
	pages := web.Options{Demo: true, Prices: true, SampleShop: true, BackOffice: true}
	server := serveDemo(listener, c.hosts.Only(cluster.Handler(pages)), log)
	if cluster.Ready(cmd.Context()) == nil {
		url := "http://" + listener.Addr().String()
		demoBanner(cmd.OutOrStdout(), c, cluster, url, file.Name(), time.Since(began))
		if c.open {
			if err := openBrowser(url); err != nil {
				fmt.Fprintln(cmd.ErrOrStderr(), "cartd: cannot open a browser:", err)
			}
		}
	}
	<-cmd.Context().Done()
	err = server.stop()
	audit, cancel := context.WithTimeout(context.Background(), demoAuditTimeout)
	defer cancel()
	if v := cluster.Audit(audit); v.Acknowledged > 0 {
		fmt.Fprintf(cmd.OutOrStdout(), "  %s\n", v)
	}
	return errors.Join(err, cluster.Stop())
}

// openDemoLog opens the nodes' log file in dir. They log to a file because their messages about each injected fault
// would flood the terminal.
func openDemoLog(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	return os.OpenFile(filepath.Join(dir, "demo.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
}

func startDemo(ctx context.Context, c demoConfig, log *slog.Logger) (*demo.Cluster, error) {
	o := demo.Options{
		Regions: c.regions, Nodes: c.nodes, Latency: c.latency, Loss: c.loss, Seed: c.seed, DataDir: c.dataDir,
		Rate: demoRate, Reads: demoReads, Log: log,
	}
	if c.noLoad {
		o.Rate = 0
	}
	return demo.Start(ctx, o)
}

// demoServer serves the demo's web page.
type demoServer struct {
	http.Server
	cancelRequests context.CancelFunc // ends open event streams
	done           chan error
}

func serveDemo(l net.Listener, page http.Handler, log *slog.Logger) *demoServer {
	running, end := context.WithCancel(context.Background())
	s := &demoServer{cancelRequests: end, done: make(chan error, 1)}
	s.Handler = page
	s.ReadHeaderTimeout, s.IdleTimeout, s.MaxHeaderBytes = 5*time.Second, 2*time.Minute, 32<<10
	s.ErrorLog = slog.NewLogLogger(log.Handler(), slog.LevelWarn)
	s.BaseContext = func(net.Listener) context.Context { return running }
	go func() { s.done <- s.Serve(l) }()
	return s
}

// stop cancels all requests and shuts the server down. Connections that are still busy after a second are closed.
func (s *demoServer) stop() error {
	s.cancelRequests()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	err := s.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		err = s.Close()
	}
	if served := <-s.done; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return err
}

func demoBanner(w io.Writer, c demoConfig, cluster *demo.Cluster, url, log string, took time.Duration) {
	regions := demoRegionNames(c.regions)
	var b strings.Builder
	fmt.Fprintf(&b, "\n  cartd demo   %s\n\n", url)
	for _, region := range regions {
		fmt.Fprintf(&b, "  API in %s    %s%s\n", region, url, cluster.APIPath(region))
	}

	fmt.Fprintf(&b, "\n  %s: %d nodes each, ready in %.1f s; they log to %s\n", strings.Join(regions, ", "), c.nodes, took.Seconds(), log)
	fmt.Fprintf(w, "%s  Press Ctrl-C to stop.\n\n", &b)
}

// demoConfig holds the flags of cartd demo.
type demoConfig struct {
	regionNames string
	regions     []demo.Region
	nodes       int
	latency     time.Duration
	loss        float64
	seed        uint64
	port        int
	hosts       loopback.Hosts
	noLoad      bool
	dataDir     string
	open        bool
}

// maxDemoNodes limits the nodes per region, because all nodes of the demo share one machine.
const maxDemoNodes = 5

func (c *demoConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.regionNames, "regions", "3", fmt.Sprintf("number of regions, 1 to %d, or a list of names from %s",
		len(demo.Regions), strings.Join(demoRegionNames(demo.Regions), ",")))
	f.IntVar(&c.nodes, "nodes-per-region", 2, fmt.Sprintf("nodes in each region, 1 to %d", maxDemoNodes))
	f.DurationVar(&c.latency, "latency", 0, "round-trip time between regions, up to 1s (default: realistic for their locations)")
	f.Float64Var(&c.loss, "loss", 0, "fraction of packets lost between regions, 0 to 0.5")
	f.Uint64Var(&c.seed, "seed", 0, "seed for latencies, packet loss and load (default: random)")
	f.IntVar(&c.port, "port", 8080, "port of the page on 127.0.0.1; 0 picks a free one")
	devHostFlag(f, &c.hosts, "the page accepts")
	f.BoolVar(&c.noLoad, "no-load", false, "start without background shoppers")
	f.BoolVar(&c.open, "open", false, "open the page in a browser")
	f.StringVar(&c.dataDir, dataDirFlag, "", "directory that keeps the carts between runs (default: they are discarded)")
}

func demoRegionNames(regions []demo.Region) (names []string) {
	for _, r := range regions {
		names = append(names, r.Name)
	}
	return names
}

// check validates the flags, and picks a random seed unless --seed is set.
func (c *demoConfig) check(given func(flag string) bool) error {
	switch {
	case c.nodes < 1 || c.nodes > maxDemoNodes:
		return fmt.Errorf("--nodes-per-region is %d; it must be 1 to %d", c.nodes, maxDemoNodes)
	case c.latency < 0 || c.latency > time.Second:
		return fmt.Errorf("--latency is %v; it must be 0 to 1s", c.latency)
	case !(c.loss >= 0 && c.loss <= 0.5):
		return fmt.Errorf("--loss is %v; it must be 0 to 0.5", c.loss)
	case c.port < 0 || c.port > 65535:
		return fmt.Errorf("--port is %d; it must be 0 to 65535", c.port)
	case given(dataDirFlag) && c.dataDir == "":
		return errNoDataDir
	}
	if err := c.hosts.Check(); err != nil {
		return fmt.Errorf("--dev-host is %w", err)
	}
	if !given("latency") {
		c.latency = -1
	}
	if !given("seed") {
		c.seed = uint64(rand.Uint32())
	}
	if err := c.chooseRegions(); err != nil {
		return err
	}
	if c.nodes*len(c.regions) < 2 {
		return errors.New("--nodes-per-region 1 needs a second region, because two nodes must hold each write")
	}
	return nil
}

// chooseRegions parses --regions, which is either a count or a list of names, into c.regions.
func (c *demoConfig) chooseRegions() error {
	if n, err := strconv.Atoi(c.regionNames); err == nil {
		if n < 1 || n > len(demo.Regions) {
			return fmt.Errorf("--regions is %d; it must be 1 to %d", n, len(demo.Regions))
		}
		c.regions = demo.Regions[:n]
		return nil
	}
	c.regions = nil
	for name := range strings.SplitSeq(c.regionNames, ",") {
		i := slices.Index(demoRegionNames(demo.Regions), strings.TrimSpace(name))
		if i < 0 {
			return fmt.Errorf("--regions has the unknown region %q; choose from %s", name, strings.Join(demoRegionNames(demo.Regions), ", "))
		}
		if slices.Contains(c.regions, demo.Regions[i]) {
			return fmt.Errorf("--regions has %s twice", name)
		}
		c.regions = append(c.regions, demo.Regions[i])
	}
	return nil
}

// openBrowser opens url in the system's default browser, without waiting for the browser to exit.
func openBrowser(url string) error {
	command := []string{"xdg-open"}
	switch runtime.GOOS {
	case "darwin":
		command = []string{"open"}
	case "windows":
		command = []string{"rundll32", "url.dll,FileProtocolHandler"}
	}
	cmd := exec.Command(command[0], append(command[1:], url)...)
	if err := cmd.Start(); err != nil {
		return err
	}
	return cmd.Process.Release()
}

package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"cartd/internal/base/program"
	"cartd/internal/demo"
	"cartd/internal/demo/database"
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
			"you cut or slow down links and kill nodes. Data is discarded at exit unless --data-dir is set.\n\n" +
			"With --database-url, the nodes are stateless. The demo creates a database for each region on that server, and drops\n" +
			"them when it stops. It changes nothing in the database that the URL names.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.check(cmd.Flags().Changed); err != nil {
				return usageError{err}
			}
			if c.server != nil {
				ctx, stop := surviveTerminal(cmd.Context())
				defer stop()
				cmd.SetContext(ctx)
			}
			return runDemo(cmd, c)
		},
	}
	c.flags(cmd.Flags())
	cmd.Flags().VisitAll(program.NoVariable)
	return cmd
}

// surviveTerminal lets the demo drop its databases if its terminal closes, or if Ctrl-C also ends the program that reads its
// output. The returned context ends with the terminal, unless the demo runs under nohup.
func surviveTerminal(ctx context.Context) (_ context.Context, stop func()) {
	brokenPipes := make(chan os.Signal, 1) // while it is registered, a write only fails
	signal.Notify(brokenPipes, syscall.SIGPIPE)

	cancel := func() {}
	if !signal.Ignored(syscall.SIGHUP) {
		ctx, cancel = signal.NotifyContext(ctx, syscall.SIGHUP)
	}
	return ctx, func() {
		cancel()
		signal.Stop(brokenPipes)
	}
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

	var databases *database.Set
	if c.server != nil {
		databases, err = createDemoDatabases(cmd.Context(), cmd.OutOrStdout(), c)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, databases.Drop()) }()
	}

	cluster, err := startDemo(cmd.Context(), c, databases, log)
	switch {
	case err != nil && cmd.Context().Err() != nil:
		return nil // interrupted during startup
	case err != nil:
		return err
	}

	if cluster.Ready(cmd.Context()) == nil {
		url := "http://" + listener.Addr().String()
		demoBanner(cmd.OutOrStdout(), c, cluster, url, file.Name(), time.Since(began))
		if c.open {
			if err := openBrowser(url); err != nil {
				fmt.Fprintln(cmd.ErrOrStderr(), "cartd: cannot open a browser:", err)
			}
		}
	}

	// Connections wait in the listener's queue until now, so a script that gets a response also finds the banner's addresses.
	pages := web.Options{Demo: true, Prices: true, SampleShop: true, BackOffice: true}
	server := serveDemo(listener, c.hosts.Only(cluster.Handler(pages)), log)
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

// createDemoDatabases checks the server and creates the regions' databases. It prints their names at once, in case the demo
// is killed before it is ready.
func createDemoDatabases(ctx context.Context, w io.Writer, c demoConfig) (*database.Set, error) {
	if err := c.server.Check(ctx, len(c.regions)*c.nodes); err != nil {
		return nil, fmt.Errorf("--database-url: %w", err)
	}

	leftovers, err := c.server.Leftovers(ctx)
	if err != nil {
		return nil, fmt.Errorf("--database-url: %w", err)
	}
	if len(leftovers) > 0 {
		fmt.Fprintf(w, "\n  An earlier demo has left databases on this server. Unless it is still running, remove them with:\n  %s\n",
			c.server.DropCommand(leftovers))
	}

	databases, err := c.server.Create(demoRegionNames(c.regions))
	if err != nil {
		return nil, fmt.Errorf("--database-url: %w", err)
	}
	fmt.Fprintf(w, "\n  Created these databases, and will drop them at exit: %s\n", strings.Join(databases.Names(), ", "))
	return databases, nil
}

func startDemo(ctx context.Context, c demoConfig, databases *database.Set, log *slog.Logger) (*demo.Cluster, error) {
	o := demo.Options{
		Regions: c.regions, Nodes: c.nodes, Latency: c.latency, Loss: c.loss, Seed: c.seed, DataDir: c.dataDir,
		Databases: databases, Rate: demoRate, Reads: demoReads, Log: log,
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
	fmt.Fprintf(&b, "  reference    %s/docs\n", url)

	fmt.Fprintf(&b, "\n  %s: %d nodes each, ready in %.1f s; they log to %s\n", strings.Join(regions, ", "), c.nodes, took.Seconds(), log)
	fmt.Fprintf(w, "%s  Press Ctrl-C to stop.\n\n", &b)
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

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
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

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
	server := serveDemo(listener, c.hosts.Only(cluster.Handler(web.Options{Demo: true, Prices: true, SampleShop: true})), log)
	if cluster.Ready(cmd.Context()) == nil {
		url := "http://" + listener.Addr().String()
		demoBanner(cmd.OutOrStdout(), c, url, file.Name(), time.Since(began))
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

func demoBanner(w io.Writer, c demoConfig, url, log string, took time.Duration) {
	fmt.Fprintf(w, "\n  cartd demo   %s\n\n  %s: %d nodes each, ready in %.1f s; they log to %s\n  Press Ctrl-C to stop.\n\n",
		url, strings.Join(demoRegionNames(c.regions), ", "), c.nodes, took.Seconds(), log)
}

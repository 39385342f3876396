package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/internal/cartload/display"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/result"
	"cartd/internal/cartload/shop"
)

func calibrateCommand() *cobra.Command {
	var connections int
	var duration time.Duration
	cmd := &cobra.Command{
		Use:   "calibrate [flags]",
		Short: "Measure the generator's own limits against a no-op server",
		Long: `Measures the highest rate that the generator reaches on this machine, and the lowest latency that it can measure.

It starts a process that responds to every request with the same five-line cart. It then loads that process at the maximum
rate, at half that rate, and at 1,000 requests per second. In a run against cartd, any latency beyond these figures is due to
cartd and the network.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if duration <= 0 {
				return fmt.Errorf("--duration %s must be above 0", duration)
			}
			var f loadFlags
			f.flags(pflag.NewFlagSet("", pflag.ContinueOnError)) // sets the defaults
			f.options.Connections = connections
			if _, err := f.check(cmd.ErrOrStderr()); err != nil {
				return err
			}
			if err := calibrate(cmd.Context(), f, duration, cmd.OutOrStdout(), cmd.ErrOrStderr()); err != nil {
				return &exit{exitFailed, err}
			}
			return nil
		},
	}
	cmd.Flags().IntVarP(&connections, "connections", "c", 64, "maximum concurrent requests, each on its own connection, 1 to 10000")
	cmd.Flags().DurationVar(&duration, "duration", 5*time.Second, "duration of each of the three loads")
	return cmd
}

func calibrate(ctx context.Context, f loadFlags, d time.Duration, stdout, stderr io.Writer) error {
	server, err := startNoopServer()
	if err != nil {
		return err
	}
	defer server.stop()
	f.server.targets, f.server.pids = []string{server.url}, []int{server.command.Process.Pid}
	e, err := f.check(stderr)
	if err != nil {
		return err
	}
	g, err := shop.Open(ctx, f.options, e)
	if err != nil {
		return err
	}
	defer g.Close()

	hi, err := g.Run(ctx, meter.Load{Schedule: f.steady(0, d), Closed: true, Title: "maximum rate"})
	if err != nil {
		return err
	}
	half, err := g.Run(ctx, meter.Load{Schedule: f.steady(hi.Rate/2, d), Title: "half the maximum"})
	if err != nil {
		return err
	}
	slow, err := g.Run(ctx, meter.Load{Schedule: f.steady(1000, d), Title: "1,000 per second"})
	if err != nil {
		return err
	}

	t := tabwriter.NewWriter(stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "\tresponses per second\tCPU µs per request\tp50 ms\tp99 ms\tsend delay p99 ms\t")
	for _, row := range []struct {
		name string
		*result.Result
	}{{"maximum rate", hi}, {"half the maximum", half}, {"1,000 per second", slow}} {
		fmt.Fprintf(t, "%s\t%s\t%.0f\t%.2f\t%.2f\t%.2f\t\n",
			row.name, display.Thousands(int64(row.Rate)), row.Processes.Generator(), row.All.P50, row.All.P99, row.Lag.P99)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if failed := hi.Failed() + half.Failed() + slow.Failed(); failed > 0 {
		return fmt.Errorf("%s requests to the no-op server failed", display.Thousands(failed))
	}
	_, err = fmt.Fprintf(stdout, "\nThe lowest measurable latency on this machine is %.2f ms, and %.2f ms at the 99th percentile.\n",
		slow.All.P50, slow.All.P99)
	return err
}

// noopServer is a child process that gives the same response to every request. It is a separate process so that its CPU
// time is not counted as the generator's.
type noopServer struct {
	command *exec.Cmd
	input   io.Closer // the child's stdin; closing it stops the child
	url     string
}

const idleCommandName = "serve-idle"

func startNoopServer() (*noopServer, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	s := &noopServer{command: exec.Command(program, idleCommandName)}
	input, err := s.command.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, err := s.command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := s.command.Start(); err != nil {
		return nil, err
	}
	s.input = input
	address, err := bufio.NewReader(output).ReadString('\n')
	if err != nil {
		s.stop()
		return nil, fmt.Errorf("cannot start the no-op server: %w", err)
	}
	s.url = "http://" + strings.TrimSpace(address)
	return s, nil
}

func (s *noopServer) stop() {
	_ = s.input.Close()
	_ = s.command.Wait() // the exit status does not matter
}

// idleCommand returns the hidden command that runs the no-op server. The server prints its address and runs until its
// stdin closes.
func idleCommand() *cobra.Command {
	return &cobra.Command{
		Use:    idleCommandName,
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				return &exit{exitFailed, err}
			}
			server := &http.Server{Handler: http.HandlerFunc(serveNoop)}
			go func() {
				_, _ = io.Copy(io.Discard, cmd.InOrStdin())
				_ = server.Close()
			}()
			fmt.Fprintln(cmd.OutOrStdout(), listener.Addr())
			if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
				return &exit{exitFailed, err}
			}
			return nil
		},
	}
}

// noopCart is a cart of five lines in cartd's response format.
var noopCart = func() []byte {
	line := `{"id":"AAAAAAAAAAAAAAAAAAAAAA","sku":"SKU-0001","options":{},"quantity":2,"title":"A title of 24 characters",` +
		`"image_url":null,"unit_price":{"amount":1000,"currency":"GBP"},"subtotal":{"amount":2000,"currency":"GBP"},"metadata":{}}`
	return []byte(`{"id":"AAAAAAAAAAAAAAAAAAAAAA","token":"","currency":"GBP","total_quantity":10,"subtotal":{"amount":10000,"currency":"GBP"},` +
		`"line_items":[` + line + strings.Repeat(","+line, 4) + `]}`)
}()

func serveNoop(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // fails only if the client has disconnected
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cart-Context", "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA")
	if r.URL.Path == "/v1/carts" {
		w.WriteHeader(http.StatusCreated)
	}
	w.Write(noopCart)
}

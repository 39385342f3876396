//go:build unix

package main

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"cartd/internal/testutil/fakecart"
)

const (
	longVerify = "verify -d 1h --carts 1 --clients 1 --timeout 1h --converge 1h"
	longRun    = "run -d 1h --carts 1 -c 1 --rate 500 --mix browse=1"
)

// child is a cartload process with a server that holds some of its requests.
type child struct {
	t       *testing.T
	cmd     *exec.Cmd
	output  io.ReadCloser // stdout and stderr
	json    string
	release func() // lets the server respond again
}

// startChild starts cartload, and returns when the server has received a request that matches hold.
func startChild(t *testing.T, command string, carts http.Handler, hold func(*http.Request) bool) *child {
	holding, held := context.WithCancel(t.Context())
	released, release := context.WithCancel(t.Context())
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hold(r) {
			held()
			<-released.Done()
		}
		carts.ServeHTTP(w, r)
	}))

	c := &child{t: t, json: filepath.Join(t.TempDir(), "result.json"), release: release}
	args := append(strings.Fields(command), url, "--json", c.json)
	c.cmd = exec.CommandContext(t.Context(), os.Args[0], args...)
	output, err := c.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	c.output = output
	c.cmd.Stderr = c.cmd.Stdout

	if err := c.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.cmd.Wait() })

	<-holding.Done()
	return c
}

func (c *child) signal(s os.Signal) {
	c.t.Helper()
	if err := c.cmd.Process.Signal(s); err != nil {
		c.t.Fatal(err)
	}
}

// awaitNotice reads the output until cartload has reacted to SIGINT.
func (c *child) awaitNotice() {
	c.t.Helper()
	for lines := bufio.NewScanner(c.output); lines.Scan(); {
		if strings.Contains(lines.Text(), "Ctrl-C again") {
			return
		}
	}
	c.t.Fatal("cartload ended without checking the carts")
}

// wait checks how the process ends, and returns its remaining output and its JSON, if any.
func (c *child) wait(want string) (printed, saved string) {
	c.t.Helper()
	output, _ := io.ReadAll(c.output) // the test may have closed the pipe
	_ = c.cmd.Wait()
	if got := c.cmd.ProcessState.String(); got != want {
		c.t.Errorf("got %s, want %s: %s", got, want, output)
	}

	content, _ := os.ReadFile(c.json)
	return string(output), string(content)
}

func inSetup(r *http.Request) bool { return r.URL.Path == "/v1/carts" }

func inAudit(r *http.Request) bool {
	return r.Method == http.MethodGet && r.Header.Get("Cart-Context") == ""
}

// inWriting matches all requests once the clients are well under way.
func inWriting() func(*http.Request) bool {
	var requests atomic.Int64
	return func(*http.Request) bool { return requests.Add(1) > 50 }
}

func wantMatches(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			t.Errorf("no %q in %s", pattern, text)
		}
	}
}

func TestInterruptedVerifyChecksTheCarts(t *testing.T) {
	c := startChild(t, longVerify, new(fakecart.Server), inWriting())
	c.signal(os.Interrupt)
	c.awaitNotice()
	c.release()

	printed, saved := c.wait("exit status 1")
	wantMatches(t, printed, "stopped early: interrupt signal received", `lost +0`)
	wantMatches(t, saved, `"stopped": "interrupt signal received"`, `"unknown": 0`, `"unchecked": 0`)
}

func TestInterruptedVerifyReportsALoss(t *testing.T) {
	carts := new(fakecart.Server)
	carts.Intercept = func(_ int, _ http.ResponseWriter, r *http.Request) bool {
		if inAudit(r) {
			for _, cart := range carts.Carts {
				cart.Rollback(cart.Version())
			}
		}
		return false
	}

	c := startChild(t, longVerify, carts, inWriting())
	c.signal(os.Interrupt)
	c.release()

	printed, saved := c.wait("exit status 1")
	wantMatches(t, printed, `cartload: interrupt signal received; writes lost: [1-9]`)
	wantMatches(t, saved, `"lost": [1-9]`)
}

func TestInterruptedPipelineSavesItsResult(t *testing.T) {
	for command, want := range map[string]string{
		longVerify:            `"unchecked": 0`,
		longRun:               `"answered": [1-9]`,
		longRun + " --verify": `"unchecked": 0`,
	} {
		t.Run(command, func(t *testing.T) {
			c := startChild(t, command, new(fakecart.Server), inWriting())
			c.output.Close()
			c.signal(os.Interrupt)
			c.release()

			_, saved := c.wait("exit status 1")
			wantMatches(t, saved, `"stopped": "interrupt signal received"`, want)
		})
	}
}

func TestSignalsThatAbortVerify(t *testing.T) {
	for name, tt := range map[string]struct {
		command string
		hold    func(*http.Request) bool
		signal  os.Signal
	}{
		"SIGINT in setup":     {longVerify, inSetup, os.Interrupt},
		"SIGINT in the audit": {longVerify + " --writes 1", inAudit, os.Interrupt},
		"SIGTERM":             {longVerify, inWriting(), syscall.SIGTERM},
	} {
		t.Run(name, func(t *testing.T) {
			c := startChild(t, tt.command, new(fakecart.Server), tt.hold)
			c.signal(tt.signal)

			printed, saved := c.wait("exit status 1")
			wantMatches(t, printed, tt.signal.String()+" signal received")
			if saved != "" {
				t.Errorf("saved %s", saved)
			}
		})
	}
}

func TestSecondSignalKillsVerify(t *testing.T) {
	// A background job ignores SIGINT, and its children inherit that unless it has a handler.
	_, stop := signal.NotifyContext(t.Context(), os.Interrupt)
	defer stop()

	for _, second := range []os.Signal{os.Interrupt, syscall.SIGTERM} {
		c := startChild(t, longVerify, new(fakecart.Server), inWriting())
		c.signal(os.Interrupt)
		c.awaitNotice()

		c.signal(second)
		c.wait("signal: " + second.String())
	}
}

func TestFinishedVerifyIsNotStopped(t *testing.T) {
	c := startChild(t, shortVerify, new(fakecart.Server), inSetup)
	c.release()

	printed, saved := c.wait("exit status 0")
	if strings.Contains(printed+saved, "stopped") {
		t.Errorf("got %s%s", printed, saved)
	}
}

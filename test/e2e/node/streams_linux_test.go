//go:build e2e

package node

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"cartd/test/internal/harness"
)

// TestIdleStreams checks that a node holds 10,000 open event streams within 1 GiB of memory; "make streams" prints the
// figures. Every stream must receive a write to its cart, and none may block shutdown.
func TestIdleStreams(t *testing.T) {
	harness.Build(t)
	const carts, streams, budget = 1000, 10_000, 1 << 30
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil || files.Cur < streams+500 {
		t.Skipf("the open-file limit of %d is too low (error: %v)", files.Cur, err)
	}
	p := harness.Start(t, t.TempDir())
	paths := make([]string, carts)
	for i := range paths {
		paths[i] = p.Create(1)
	}
	before := p.Memory("VmRSS")

	conns := make([]net.Conn, streams)
	defer func() {
		for _, conn := range conns {
			if conn != nil {
				conn.Close()
			}
		}
	}()
	inParallel(t, streams, func(i int) (err error) {
		conns[i], err = net.Dial("tcp", strings.TrimPrefix(p.API, "http://"))
		if err != nil {
			return err
		}
		if _, err := fmt.Fprintf(conns[i], "GET %s/events HTTP/1.1\r\nHost: localhost\r\n\r\n", paths[i%carts]); err != nil {
			return err
		}
		return awaitEvent(conns[i])
	})
	if n := p.Status().Streams; n != streams {
		t.Errorf("got %d open streams, want 10000", n)
	}
	idle := p.Memory("VmRSS")
	t.Logf("%d streams: %d MiB, %d KiB each", streams, idle>>20, (idle-before)/streams>>10)

	for _, path := range paths {
		if a := p.Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`); a.Status != http.StatusOK {
			t.Fatalf("got %d %s, want 200", a.Status, a.Body)
		}
	}
	inParallel(t, streams, func(i int) error { return awaitEvent(conns[i]) })
	peak := p.Memory("VmHWM")
	t.Logf("peak after notifying all streams: %d MiB", peak>>20)
	if peak > budget {
		t.Errorf("peak memory is %d bytes, want at most %d", peak, budget)
	}
	began := time.Now()
	if code := p.Terminate(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, p.Output())
	}
	t.Logf("shutdown took %v", time.Since(began).Round(time.Millisecond))
}

// inParallel calls f for 0 to n-1 on several goroutines, and ends the test if a call fails.
func inParallel(t *testing.T, n int, f func(i int) error) {
	t.Helper()
	const workers = 16
	errs := make([]error, workers)
	var running sync.WaitGroup
	for w := range workers {
		running.Go(func() {
			for i := w; i < n && errs[w] == nil; i += workers {
				errs[w] = f(i)
			}
		})
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// awaitEvent reads an event stream up to its next data line.
func awaitEvent(conn net.Conn) error {
	if err := conn.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
		return err
	}
	lines := bufio.NewScanner(conn)
	for lines.Scan() {
		if strings.HasPrefix(lines.Text(), "data: ") {
			return nil
		}
	}
	return fmt.Errorf("no event received: %w", lines.Err())
}

// TestSlowConnections opens 5,000 connections that trickle bytes, half in their headers and half in their bodies. They
// must not block other clients, and must eventually be closed. "make streams" prints the memory that they use.
func TestSlowConnections(t *testing.T) {
	harness.Build(t)
	const slow, budget = 5000, 512 << 20
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil || files.Cur < slow+500 {
		t.Skipf("the open-file limit of %d is too low (error: %v)", files.Cur, err)
	}
	p := harness.Start(t, t.TempDir(), "--max-in-flight", "1000") // --dev disables rate limits, so all connections are admitted
	path := p.Create(1)
	before := p.Memory("VmRSS")

	conns := make([]net.Conn, slow)
	inParallel(t, slow, func(i int) (err error) {
		conns[i], err = net.Dial("tcp", strings.TrimPrefix(p.API, "http://"))
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(conns[i], "POST %s/line-items HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 60000\r\nX-Slow: ", path)
		if err == nil && i%2 == 0 {
			_, err = fmt.Fprintf(conns[i], "x\r\n\r\n{")
		}
		return err
	})
	var open atomic.Int64
	open.Store(slow)
	var ends sync.WaitGroup
	for _, conn := range conns {
		ends.Go(func() {
			defer open.Add(-1)
			defer conn.Close()
			_, _ = io.Copy(io.Discard, conn) // returns when the node closes or resets the connection
		})
	}
	ends.Go(func() {
		now := time.NewTicker(500 * time.Millisecond)
		defer now.Stop()
		for ; open.Load() > 0; <-now.C {
			for _, conn := range conns {
				_, _ = conn.Write([]byte{' '}) // the connection may be closed
			}
		}
	})
	var latencies []time.Duration
	for open.Load() > 0 {
		began := time.Now()
		if a := p.Must("POST", path+"/operations", `{"operations":[{"type":"set","sku":"TEE-RED","quantity":1}]}`); a.Status != http.StatusOK {
			t.Fatalf("concurrent client: got %d %s, want 200", a.Status, a.Body)
		}
		latencies = append(latencies, time.Since(began))
	}
	ends.Wait()
	slices.Sort(latencies)
	peak := p.Memory("VmHWM")
	t.Logf("%d slow connections: %d MiB at most, %d KiB each; %d requests of another client meanwhile, p50 %.1f ms, p99 %.1f ms",
		slow, peak>>20, (peak-before)/slow>>10, len(latencies), harness.Milliseconds(latencies, 50), harness.Milliseconds(latencies, 99))
	if peak > budget {
		t.Errorf("peak memory is %d bytes, want at most %d", peak, budget)
	}
}

// Peers provides the baselines for the benchmarks in test/bench: small services that accept cartd's requests to create
// a cart, read it and add to it. It is a separate module, so that cartd does not depend on its libraries.
//
//	peers handler                    parses a request and sends a canned response
//	peers dressed                    the handler, with cartd's response headers, response length and timeouts
//	peers linked LISTEN [PEER...]    the handler, but an add waits until a peer has acknowledged 90 bytes
//	peers redis SOCKET REPLICAS      one hash per cart; a write waits for REPLICAS replicas
//	peers postgres URL               one row per line
//
// Each service listens on a free loopback port, logs the address in cartd's format, and runs until it is killed.
package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"runtime/debug"
	"strconv"
)

func main() {
	slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stderr, nil)))
	debug.SetGCPercent(400) // the heap is small and would otherwise be collected constantly
	fail(serve(os.Args[1:]))
}

func fail(err error) {
	slog.Error("stopped", "error", err)
	os.Exit(1)
}

func serve(args []string) error {
	server, err := newServer(context.Background(), args)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	slog.Info("serving", "listen", l.Addr().String())
	return server.Serve(l)
}

func newServer(ctx context.Context, args []string) (*http.Server, error) {
	if len(args) == 1 && args[0] == "dressed" {
		return newServerWithHeaders()
	}
	h, err := handlerForArgs(ctx, args)
	return &http.Server{Handler: h}, err
}

func handlerForArgs(ctx context.Context, args []string) (http.Handler, error) {
	switch {
	case len(args) == 1 && args[0] == "handler":
		return newHandler(0, func() {})
	case len(args) >= 2 && args[0] == "linked":
		m, err := joinMesh(args[1], args[2:])
		if err != nil {
			return nil, err
		}
		return newHandler(0, m.replicate)
	case len(args) == 3 && args[0] == "redis":
		replicas, err := strconv.Atoi(args[2])
		if err != nil {
			return nil, err
		}
		s, err := openRedis(ctx, args[1], replicas)
		return newService(s), err
	case len(args) == 2 && args[0] == "postgres":
		s, err := openPostgres(ctx, args[1])
		return newService(s), err
	}
	return nil, errors.New("usage: peers handler | dressed | linked LISTEN [PEER...] | redis SOCKET REPLICAS | postgres URL")
}

// Peers provides the baselines for the benchmarks in test/bench: small services that accept cartd's requests to create
// a cart, read it and add to it. It is a separate module, so that cartd does not depend on its libraries.
//
//	peers handler         parses a request and sends a canned response
//	peers redis SOCKET    one hash per cart
//	peers postgres URL    one row per line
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
)

func main() {
	slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stderr, nil)))
	debug.SetGCPercent(400) // the heap is small and would otherwise be collected constantly
	err := serve(os.Args[1:])
	slog.Error("stopped", "error", err)
	os.Exit(1)
}

func serve(args []string) error {
	h, err := handlerForArgs(context.Background(), args)
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	slog.Info("serving", "listen", l.Addr().String())
	return http.Serve(l, h)
}

func handlerForArgs(ctx context.Context, args []string) (http.Handler, error) {
	switch {
	case len(args) == 1 && args[0] == "handler":
		return newHandler()
	case len(args) == 2 && args[0] == "redis":
		s, err := openRedis(ctx, args[1])
		return newService(s), err
	case len(args) == 2 && args[0] == "postgres":
		s, err := openPostgres(ctx, args[1])
		return newService(s), err
	}
	return nil, errors.New("usage: peers handler | redis SOCKET | postgres URL")
}

// Command cartd stores shopping carts and serves them over HTTP. Package [cartd/internal/cli] implements its commands.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"cartd/internal/cli"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // restores default handling, so a second signal kills the process
	os.Exit(cli.Run(ctx, os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
}

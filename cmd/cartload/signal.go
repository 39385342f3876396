package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// signalError is the cause of a context that a signal has canceled.
type signalError struct{ signal os.Signal }

func (e signalError) Error() string { return e.signal.String() + " signal received" }
func (e signalError) Unwrap() error { return context.Canceled }

// watchSignals returns a context that the first SIGINT or SIGTERM cancels. A second signal kills the process. Unlike
// that of [signal.NotifyContext], the context's cause identifies the signal.
func watchSignals() (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)

	var watching sync.WaitGroup
	watching.Go(func() {
		select {
		case s := <-signals:
			signal.Stop(signals)
			if s == os.Interrupt {
				// Ctrl-C ends the whole pipeline. A progress line must not kill cartload before it saves its files.
				signal.Ignore(syscall.SIGPIPE)
			}
			cancel(signalError{s})
		case <-ctx.Done():
			signal.Stop(signals)
		}
	})

	return ctx, func() {
		cancel(nil)
		watching.Wait()
	}
}

// isInterrupt reports whether SIGINT caused err.
func isInterrupt(err error) bool { return errors.Is(err, signalError{os.Interrupt}) }

// auditContext returns the context for checking the carts once the writing has ended. If SIGINT ended the writing, the
// context is not canceled, and a line on stderr explains the wait.
func auditContext(ctx context.Context, stderr io.Writer) context.Context {
	if !isInterrupt(context.Cause(ctx)) {
		return ctx
	}

	fmt.Fprintln(stderr, "cartload: interrupted; checking the carts. Press Ctrl-C again to quit without a result")
	return context.WithoutCancel(ctx)
}

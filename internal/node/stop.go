package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartd/cart"
	"cartd/gossip"
)

const (
	// stopTimeout bounds how long a stop waits for requests in flight, and then for the store.
	stopTimeout              = 15 * time.Second
	flushWarnAfter           = 5 * time.Second // when it says that it waits for --flush-time
	closeAfterHandoffTimeout = time.Second     // for the rest, after that
)

// stopping is a step of a stop, and how long it may take.
type stopStep struct {
	timeout time.Duration
	do      func(context.Context) error
}

// onStop adds a step, which is taken before those that are there.
func (n *Node) onStop(timeout time.Duration, do func(context.Context) error) {
	n.stops = append(n.stops, stopStep{timeout, do})
}

// Stop ends the node: not ready, but in a region serving until that is noticed; requests in flight finish, those that
// other nodes have passed on last; what was accepted is written, or held by enough other nodes, and the operator's listener goes last.
func (n *Node) Stop() error {
	n.halt()
	var errs []error
	for i := len(n.stops) - 1; i >= 0; i-- {
		errs = append(errs, runWithTimeout(n.stops[i].timeout, n.stops[i].do))
	}
	n.stops = nil
	return errors.Join(errs...)
}

// within calls stop with a context that ends after timeout, and gives up on it a moment later: a write
// that hangs in the kernel is not to be interrupted, and the process ends all the same.
func runWithTimeout(timeout time.Duration, stop func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- stop(ctx) }()
	select {
	case err := <-done:
		return err
	case <-time.After(timeout + time.Second):
		return fmt.Errorf("a shutdown step did not finish within %v", timeout)
	}
}

// drain tells the other nodes that this one is about to leave, so that none counts on what it holds, and goes on
// serving for a while: for those who send requests here until they have noticed that it is not ready. Whoever stops it may
// have little patience, so what the store lacks goes to a file first.
func (n *Node) drain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, n.config.Cluster.DrainTime)
	defer cancel()
	n.region.SetState(gossip.Draining)
	_, _ = n.writeSpill() // an error is logged
	<-ctx.Done()
	return nil
}

// flush saves what the nodes of the region hold and the database lacks, or leaves it to the other nodes: as soon as
// enough of them have it. Until then it keeps it for them, and at last leaves it in a file.
func (n *Node) flush(ctx context.Context) error {
	_, _ = n.writeSpill() // with what the last requests wrote; an error is logged
	ctx, cancel := context.WithTimeout(ctx, n.config.Cluster.FlushTime)
	defer cancel()
	warning := time.AfterFunc(flushWarnAfter, func() {
		n.log.Warn("delaying shutdown: unsaved writes have reached neither the database nor enough peers",
			"for", n.config.Cluster.FlushTime, "database", n.service.Stalled())
	})
	defer warning.Stop()
	err := n.service.Flush(ctx)
	switch {
	case err == nil:
		n.spills.clear()
		return nil
	case errors.Is(err, cart.ErrLeft):
		n.handedOff = true
		n.log.Warn("could not save all writes to the database; leaving them to the peers that hold them", "database", n.service.Stalled())
		n.spills.clear()
		return nil
	}
	if path, failure := n.writeSpill(); failure == nil {
		n.handedOff = true
		n.log.Warn("unsaved writes reached neither the database nor enough peers; wrote them to a spill file, which the next start will load",
			"file", path, "database", n.service.Stalled())
		return nil
	}
	return fmt.Errorf("unsaved writes may be lost: they reached neither the database, enough peers nor a spill file: %w", err)
}

// awaitStandbys gives those of the database a moment to get what a node that is alone has saved last.
func (n *Node) awaitStandbys(ctx context.Context) error {
	if n.config.DatabaseURL != "" && n.databaseErr() == nil {
		_ = n.service.Flush(ctx) // closing tells of what is not saved
	}
	return nil
}

// closeService closes the service. What is left to other nodes need not wait for the database once more.
func (n *Node) closeService(ctx context.Context) error {
	if !n.handedOff {
		return n.service.Close(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, closeAfterHandoffTimeout)
	defer cancel()
	err := n.service.Close(ctx)
	if errors.Is(err, context.DeadlineExceeded) || errors.As(err, new(cart.RefusedError)) {
		return nil // as flush said
	}
	return err
}

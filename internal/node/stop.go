package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/store"
	"cartd/gossip/replication"
)

const (
	// stopTimeout bounds a shutdown step, such as waiting for requests in flight or closing the store.
	stopTimeout              = 15 * time.Second
	flushWarnAfter           = 5 * time.Second // how long a flush may take before it logs a warning
	closeAfterHandoffTimeout = time.Second     // replaces stopTimeout for closing the service after a handoff
)

// stopStep is one step of a node's shutdown, with its time limit.
type stopStep struct {
	timeout time.Duration
	do      func(context.Context) error
}

// onStop registers a shutdown step. Steps run in reverse order of registration, like deferred calls.
func (n *Node) onStop(timeout time.Duration, do func(context.Context) error) {
	n.stops = append(n.stops, stopStep{timeout, do})
}

// Stop shuts the node down, and returns the errors of all steps.
//
// The node first becomes unready. It keeps serving for the drain time so that load balancers can notice.
// It then finishes the requests in flight, first those of clients and then forwarded ones. Next it saves all accepted
// writes, or leaves them to enough peers or to a spill file. The admin listener closes last.
func (n *Node) Stop() error {
	n.halt()
	var errs []error
	for _, step := range slices.Backward(n.stops) {
		errs = append(errs, runWithTimeout(step.timeout, step.do))
	}
	n.stops = nil
	return errors.Join(errs...)
}

// runWithTimeout calls stop with a context that expires after timeout. If stop has not returned a second later,
// runWithTimeout abandons it and returns an error. A write that hangs in the kernel cannot be interrupted, and must not
// keep the process from exiting.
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

// drain waits for the drain time, during which the node still serves clients that have not yet noticed that it is
// unready. In a cluster, it first announces that this node is leaving, so that peers stop counting it as a holder. It
// also writes the unsaved changes to a spill file, in case the supervisor kills the process early.
func (n *Node) drain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, n.config.Cluster.DrainTime)
	defer cancel()
	if n.hasLocalStores() {
		n.beginHandover()
	}
	if n.region != nil {
		n.region.SetState(replication.Draining)
		_, _ = n.writeSpill() // writeSpill logs any error
	}

	select {
	case <-ctx.Done():
	case <-n.aborted.Done():
	}
	return nil
}

// flush waits until the database has all unsaved changes, or until enough peers hold them. If neither happens within
// the flush time, it leaves them in a spill file. It returns an error if that fails too, or if the peers lack
// carts of a local store.
func (n *Node) flush(ctx context.Context) error {
	_, _ = n.writeSpill() // now including the last requests; writeSpill logs any error
	flushing, cancel := context.WithTimeout(ctx, n.config.Cluster.FlushTime)
	defer cancel()
	warning := time.AfterFunc(flushWarnAfter, func() {
		if n.hasLocalStores() && n.service.Stalled() == nil {
			n.log.Warn("delaying shutdown: handing this node's carts over to its peers; do not kill the node", "for", n.config.Cluster.FlushTime)
			return
		}
		n.log.Warn("delaying shutdown: unsaved writes have reached neither the database nor enough peers; "+
			"do not kill the node, which keeps trying for --flush-time",
			"for", n.config.Cluster.FlushTime, "database", n.service.Stalled())
	})
	defer warning.Stop()
	err := n.service.Flush(flushing)
	if !n.hasLocalStores() {
		return n.settleUnsaved(err)
	}
	handedOver := err == nil || !n.region.Core().NeedsHandover()
	if n.region.Core().Peers() <= n.config.Cluster.Tolerate {
		n.log.Info("too few peers stay to take over this node's carts; keep its --data-dir")
	}
	err = n.settleUnsaved(err)
	n.endHandover(ctx, handedOver && !n.region.Core().MayHaveLastCopies())
	if !handedOver {
		return errors.Join(errNotHandedOver, err)
	}
	return err
}

var errNotHandedOver = errors.New("the other nodes did not receive all of this node's carts within --flush-time; " +
	"keep its --data-dir, start it again, and stop it once cartd status is ok")

// settleUnsaved deletes or writes the spill file, depending on err, the result of [cart.Service.Flush].
func (n *Node) settleUnsaved(err error) error {
	switch {
	case err == nil, errors.Is(err, cart.ErrNotHandedOver):
		n.spills.clear()
		return nil
	case errors.Is(err, cart.ErrLeft):
		n.handedOff = true
		n.log.Warn("could not save all writes to the database; leaving them to the peers that hold them; "+
			"keep those peers running until they have saved them", "database", n.service.Stalled())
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

// closeService closes the cart service. If flush has handed the unsaved changes to peers or a spill file, it waits only
// briefly for the database, and ignores the failure to save them.
func (n *Node) closeService(ctx context.Context) error {
	if !n.handedOff {
		return n.service.Close(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, closeAfterHandoffTimeout)
	defer cancel()
	err := n.service.Close(ctx)
	if errors.Is(err, context.DeadlineExceeded) || errors.As(err, new(store.RefusedError)) {
		return nil // flush has already logged this
	}
	return err
}

package node

import (
	"context"
	"fmt"
	"time"

	"cartd/internal/node/tracing"
)

// traceFlushTimeout bounds how long shutdown waits for the collector to receive the remaining spans.
const traceFlushTimeout = 2 * time.Second

// startTracing exports spans to the configured collector until the node stops. It does nothing if there is no OTLP
// endpoint.
func (n *Node) startTracing(ctx context.Context) error {
	if n.config.OTLPEndpoint == "" {
		return nil
	}
	tracer, stop, err := tracing.Start(ctx, n.config.OTLPEndpoint, n.adminAddr.String(), n.log)
	if err != nil {
		return fmt.Errorf("--otlp-endpoint: %w", err)
	}
	n.tracer = tracer
	n.onStop(traceFlushTimeout, stop)
	return nil
}

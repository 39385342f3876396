package node

import (
	"context"
	"fmt"
	"time"

	"cartd/internal/node/tracing"
)

// lastSpans bounds how long a stop waits for a collector to take the last spans.
const traceFlushTimeout = 2 * time.Second

// startTracing has spans sent to the collector until stop, where there is one.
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

package node

import (
	"context"
	"time"

	"cartd/cart/postgres"
	"cartd/cart/store"
	"cartd/internal/base/retry"
)

const dropLogRetryDelay = 10 * time.Second

// dropChangeLog deletes the change log in the database of a standalone node with --full-index, and retries until that
// succeeds. This node logs nothing, so a region must not continue from a position in that log.
func (n *Node) dropChangeLog(ctx context.Context) {
	db, ok := store.As[*postgres.Store](n.store)
	if !ok {
		return
	}
	for first := true; ; first = false {
		err := db.DropLog(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if first {
			n.log.Warn("cannot check for or delete the change log; retrying", "error", err)
		}
		if !retry.Sleep(ctx, dropLogRetryDelay) {
			return
		}
	}
}

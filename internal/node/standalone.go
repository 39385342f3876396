package node

import (
	"context"
	"time"

	"cartd/cart/postgres"
	"cartd/cart/store"
)

const dropLogRetryDelay = 10 * time.Second

// dropChangeLog deletes the change log that a region may have left in a standalone node's database, and retries until
// that succeeds. This node logs nothing, so a later region must not continue from a position in that log.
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
			n.log.Warn("cannot check for or delete the change log of an earlier cluster; retrying", "error", err)
		}
		select {
		case <-time.After(dropLogRetryDelay):
		case <-ctx.Done():
			return
		}
	}
}

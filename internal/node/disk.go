package node

import (
	"time"

	"cartd/internal/base/fileutil"
)

// diskProbeWait bounds how long a stalled disk can delay the node's status.
const diskProbeWait = time.Second

// ledgerDiskErr returns an error if the ledger is a file on a disk that accepts no writes. The store's commits do not reveal
// that in time, because the journal of carts is preallocated.
func (n *Node) ledgerDiskErr() error {
	if !n.config.HasLedger() || n.config.ledgerURL() != "" {
		return nil
	}
	probe := func() (any, error) { return nil, fileutil.CheckSpace(n.config.DataDir) }
	select {
	case result := <-n.diskProbe.DoChan("", probe):
		return result.Err
	case <-time.After(diskProbeWait):
		return nil
	}
}

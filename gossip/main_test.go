package gossip

import (
	"testing"

	"go.uber.org/goleak"

	"cartd/internal/testutil"
)

func TestMain(m *testing.M) {
	testutil.CollectLess()
	goleak.VerifyTestMain(m,
		// memberlist's Shutdown does not wait for probes in flight, which end on their own.
		goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"),
	)
}

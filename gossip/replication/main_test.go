package replication

import (
	"testing"

	"cartd/internal/testutil"
)

func TestMain(m *testing.M) {
	testutil.CollectLess()
	testutil.LimitChecks(10)
	m.Run()
}

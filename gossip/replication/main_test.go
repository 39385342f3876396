package replication

import (
	"testing"

	"cartd/internal/testutil"
)

func TestMain(m *testing.M) {
	testutil.LimitChecks(10)
	m.Run()
}

package cart

import (
	"testing"

	"go.uber.org/goleak"

	"cartd/internal/testutil"
)

func TestMain(m *testing.M) {
	if testutil.Race {
		testutil.LimitChecks(25)
	}
	goleak.VerifyTestMain(m)
}

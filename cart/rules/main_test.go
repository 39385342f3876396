package rules

import (
	"testing"

	"cartd/internal/testutil"
)

func TestMain(m *testing.M) {
	testutil.CollectLess()
	m.Run()
}

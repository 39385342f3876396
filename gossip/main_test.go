package gossip

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m,
		// memberlist does not wait for a probe that is under way; it ends by itself.
		goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"),
	)
}

// mostlyIdle skips under -short a test whose nodes tick for minutes of their clock. That is slow with the race detector, and
// shows it nothing that other tests do not.
func mostlyIdle(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("nodes idle for minutes")
	}
}

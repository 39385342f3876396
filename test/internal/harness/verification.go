package harness

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/cartload/result"
	"cartd/internal/testutil/filetest"
)

// StartVerification runs cartload verify with args, and waits until it reports progress. stop ends the writing, and returns the
// result of the final check.
func StartVerification(t testing.TB, cartload string, args ...string) (stop func() *result.Verification) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "verification.json")
	cmd := exec.CommandContext(t.Context(), cartload, append([]string{"verify", "--duration", "24h", "--json", file}, args...)...)

	var output LogBuffer
	cmd.Stdout, cmd.Stderr = &output, &output
	NoError(t, cmd.Start())
	t.Cleanup(func() {
		if cmd.ProcessState != nil { // stop has reported the result
			return
		}

		_ = cmd.Wait() // killed by the context
		if text := output.String(); t.Failed() {
			t.Logf("cartload verify: …%s", text[max(0, len(text)-3000):])
		}
	})
	Await(t, "cartload reports its progress", func() bool { return strings.Contains(output.String(), "writes acknowledged") })

	return func() *result.Verification {
		t.Helper()
		NoError(t, cmd.Process.Signal(os.Interrupt))
		_ = cmd.Wait() // after an interrupt, its exit code is always 1

		var v result.Verification
		NoError(t, json.Unmarshal([]byte(filetest.Content(t, file)), &v))
		t.Logf("cartload verify: %d writes were acknowledged; retries: %v", v.Acknowledged, v.Retries)

		if v.Acknowledged == 0 || v.Unchecked > 0 {
			t.Errorf("cartload verify could not check %d of %d carts, with %d writes", v.Unchecked, v.Carts, v.Acknowledged)
		}
		return &v
	}
}

package browser

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// installTimeout bounds how long the tests wait for a network that may not be there.
const installTimeout = 3 * time.Minute

// install returns the path of Chromium. It installs what is missing: as root on Debian Chromium, node and npm, and then
// the packages of the tests. Where it cannot, it skips the test.
func install(t *testing.T) (chromium string) {
	t.Helper()
	browser := browser()
	var missing []string
	for program, in := range map[string]string{browser: browser, "node": "nodejs", "npm": "npm"} {
		if _, err := exec.LookPath(program); err != nil {
			missing = append(missing, in)
		}
	}
	if len(missing) > 0 {
		if _, err := exec.LookPath("apt-get"); err != nil || os.Geteuid() != 0 {
			t.Skip("not installed: " + strings.Join(missing, ", "))
		}
		apt := "DEBIAN_FRONTEND=noninteractive apt-get -qq -o Acquire::Retries=0 -o Acquire::http::Timeout=10 -o DPkg::Lock::Timeout=60 "
		packages := " --yes --no-install-recommends " + strings.Join(missing, " ")
		shell(t, apt+"update && "+apt+"install --download-only"+packages)
		shell(t, apt+"install"+packages)
	}
	shell(t, "cd .. && { npm ls --silent >/dev/null ||"+
		" npm ci --ignore-scripts --no-audit --no-fund --fetch-retries=1 --fetch-timeout=10000; }")
	chromium, err := exec.LookPath(browser)
	if err != nil {
		t.Fatal(err)
	}
	return chromium
}

// browser names the program, and Debian's package, to test with. The headless shell takes half the time, as it makes no window
// for a page; the whole Chromium serves where only that is installed.
func browser() string {
	const light, whole = "chromium-headless-shell", "chromium"
	for _, program := range []string{light, whole} {
		if _, err := exec.LookPath(program); err == nil {
			return program
		}
	}
	return light
}

// shell runs a command, and skips the test where it fails.
func shell(t *testing.T, command string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), installTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.WaitDelay = time.Second // for what it has started, which may outlive it
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Skipf("%s: %v\n%s", command, err, out)
	}
}

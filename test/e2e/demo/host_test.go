//go:build e2e

package demo

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestDevHost(t *testing.T) {
	n := harness.StartPublic(t, "--dev", "--dev-host", "shop.test")
	d := startDemonstration(t, "--regions", "eu", "--no-load", "--dev-host", "shop.test")
	for _, url := range []string{"http://" + n.Addr().String(), "http://" + n.AdminAddr().String() + "/livez", d.url} {
		for host, want := range map[string]int{"shop.test:3000": 200, "other.test": 421} {
			if status, _ := harness.Visit(t, url, "Host", host); status != want {
				t.Errorf("%s as %s: %d", url, host, status)
			}
		}
	}
	d.stop()
	<-d.done
}

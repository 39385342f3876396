package harness

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"cartd/internal/ops/status"
)

// ReadyStatus returns the status code of /readyz, or 0 if the request fails.
func (p *Process) ReadyStatus() int {
	response, err := http.Get(p.Admin + "/readyz")
	if err != nil {
		return 0
	}
	response.Body.Close()
	return response.StatusCode
}

// Metric returns the value of a sample in /metrics. name includes the labels.
func (p *Process) Metric(name string) float64 {
	p.T.Helper()
	line := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(name) + ` (.*)$`).FindSubmatch(p.Page("/metrics"))
	if line == nil {
		p.T.Fatalf("metric %s not found", name)
	}
	value, err := strconv.ParseFloat(string(line[1]), 64)
	if err != nil {
		p.T.Fatal(err)
	}
	return value
}

// Page returns the response body for path on the admin listener.
func (p *Process) Page(path string) []byte {
	p.T.Helper()
	response, err := http.Get(p.Admin + path)
	if err != nil {
		p.T.Fatal(err)
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err != nil {
		p.T.Fatal(err)
	}
	return content
}

// Status returns the node's /debug/cluster document.
func (p *Process) Status() (doc status.Document) {
	p.T.Helper()
	response, err := http.Get(p.Admin + "/debug/cluster")
	if err != nil {
		p.T.Fatalf("%v\n%s", err, p.Output())
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&doc); err != nil {
		p.T.Fatal(err)
	}
	return doc
}

// AwaitPlaced waits until the members have settled the ownership of all slots.
func AwaitPlaced(t *testing.T, members ...*Member) {
	t.Helper()
	for _, m := range members {
		Await(t, "the slots are placed", func() bool {
			doc := m.Debug()
			return doc.Ready && doc.Linked == len(members)-1 && doc.Slots.Sites == len(members) &&
				!slices.ContainsFunc(doc.Members, func(o status.Member) bool { return o.State != "active" })
		})
	}
}

// Memory returns a field of /proc/PID/status in bytes: VmRSS for the current resident size, or VmHWM for its peak.
func (p *Process) Memory(field string) int64 {
	p.T.Helper()
	size, err := ProcessMemory(p.Cmd.Process.Pid, field)
	NoError(p.T, err)
	return size
}

// ProcessMemory is like [Process.Memory] for any process. It returns an error if the process has exited.
func ProcessMemory(pid int, field string) (int64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	_, value, _ := strings.Cut(string(status), field+":")
	value, _, _ = strings.Cut(strings.TrimSpace(value), " kB")
	kib, err := strconv.ParseInt(value, 10, 64)
	return kib << 10, err
}

// AwaitCheck waits until the node is ready and the named check in /readyz contains text.
func (p *Process) AwaitCheck(name, text string) {
	p.T.Helper()
	Await(p.T, "/readyz contains "+text, func() bool {
		response, err := http.Get(p.Admin + "/readyz")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		var ready struct{ Checks map[string]string }
		return json.NewDecoder(response.Body).Decode(&ready) == nil && response.StatusCode == http.StatusOK && strings.Contains(ready.Checks[name], text)
	})
}

// awaitLedger waits until the node has reached its ledger, or has failed to. A node serves carts before then, but returns
// 503 for checkouts.
func (p *Process) awaitLedger() {
	p.T.Helper()
	Await(p.T, "the node has tried its ledger", func() bool {
		c := p.Status().Checkout
		return c == nil || c.LastError != "" || c.LedgerID != ""
	})
}

// awaitComparedLedger is like awaitLedger, but also waits until the other nodes have announced their ledgers.
func (p *Process) awaitComparedLedger() {
	p.T.Helper()
	p.awaitLedger()
	Await(p.T, "the node has compared its ledger", func() bool {
		c := p.Status().Checkout
		return c == nil || c.LastError != "" || c.Refusal != "" || !c.Uncompared
	})
}

// awaitLedgers waits for the ledger of each node. A comparison that needs other regions is left to [AwaitRegions].
func (c *Cluster) awaitLedgers() {
	c.T.Helper()
	for _, n := range c.Nodes {
		if n.Status().WANAddress == "" {
			n.awaitComparedLedger()
		} else {
			n.awaitLedger()
		}
	}
}

func (p *Process) awaitReady(want bool) {
	p.T.Helper()
	Eventually(p.T, func() error {
		if (p.ReadyStatus() == http.StatusOK) != want {
			return fmt.Errorf("want ready = %v; checks: %v", want, p.Status().Checks)
		}
		return nil
	})
}

// AwaitStatus waits until the output of "cartd status" contains text. Runs of white space in the output count as one
// space.
func (p *Process) AwaitStatus(t *testing.T, text string) {
	t.Helper()
	Await(t, "cartd status prints "+text, func() bool {
		_, stdout, _ := Cartd(t, "status", "--admin", strings.TrimPrefix(p.Admin, "http://"))
		return strings.Contains(strings.Join(strings.Fields(stdout), " "), text)
	})
}

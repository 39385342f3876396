//go:build release

package upgrade

import (
	"encoding/json"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"cartd/api/client"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeRollback checks that a shop can upgrade from its release, and roll back to the latest one if it uses no new feature.
func TestUpgradeRollback(t *testing.T) {
	forReleasesSince(t, released.Fourth, func(t *testing.T, release released.Release) {
		testRollback(t, release, storiesOf(release))
	})
}

// TestUpgradeRollbackPaymentsAndAgents runs the stories that need --payment-url or --ucp-url. They have their own nodes, so
// that the other stories cover a shop without these flags.
func TestUpgradeRollbackPaymentsAndAgents(t *testing.T) {
	forReleasesSince(t, released.Sixth, func(t *testing.T, release released.Release) {
		b := startBank(t)
		args := append(agentArgs(t), "--payment-url", b.url)
		testRollback(t, release, slices.Concat(agentStoriesOf(release), b.storiesOf(release)), args...)
	})
}

// testRollback upgrades all nodes. For the latest release, it then rolls them back and upgrades them again. Every story begins
// before each of these steps, and continues after each later step. args are additional flags of the nodes.
func testRollback(t *testing.T, release released.Release, stories []story, args ...string) {
	for _, test := range []struct {
		name   string
		deploy func(t *testing.T, args []string) deployment
	}{
		{"SQLite", func(t *testing.T, args []string) deployment {
			return &standalone{t: t, args: append(args, "--data-dir", t.TempDir())}
		}},
		{"SQLite after a crash", func(t *testing.T, args []string) deployment {
			return &standalone{t: t, args: append(args, "--data-dir", t.TempDir()), crashes: true}
		}},
		{"standalone on PostgreSQL", func(t *testing.T, args []string) deployment {
			return &standalone{t: t, args: append(args, "--database-url", pgtest.New(t))}
		}},
		{"region on PostgreSQL", func(t *testing.T, args []string) deployment {
			return &regional{t: t, args: args, rolls: release == released.Latest()}
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			changes := changesOf(t, release)
			if release == released.Latest() {
				changes = append(changes, change{"second upgrade", release.Program(t), currentProgram(t)})
			}

			s := &shop{t: t, Merchant: harness.NewMerchant(t), inbox: newInbox(t)}
			webhooks := harness.ReceiveWebhooks(t, s.inbox.receive)
			d := test.deploy(t, slices.Concat(s.Args(webhooks...), args))
			s.nodes = d.run(release.Program(t))

			var sequels []func()
			for _, step := range changes {
				for _, begin := range stories {
					sequels = append(sequels, begin(s))
				}
				t.Log(step.name)
				s.nodes = d.run(step.to)
				s.inbox.resume()
				for _, sequel := range sequels {
					sequel()
				}

				for _, check := range s.lateChecks {
					check()
				}
				s.lateChecks = nil
			}
		})
	}
}

// A deployment is a set of nodes whose data outlives them.
type deployment interface {
	// run starts the nodes with program, in place of any that are running. It returns them when they are ready.
	run(program string) []*harness.Process
}

// standalone is a deployment of one node.
type standalone struct {
	t       *testing.T
	args    []string
	crashes bool // the node is killed, so its successor must replay its journal
	node    *harness.Process
}

func (d *standalone) run(program string) []*harness.Process {
	d.t.Helper()
	if d.node != nil {
		d.stop()
	}
	n := harness.LaunchCommand(d.t, exec.Command(program, slices.Concat(harness.ServeArgs(), d.args)...))
	d.t.Cleanup(func() {
		if d.t.Failed() {
			d.t.Logf("%s:\n%s", program, n.Output())
		}
	})
	if n.API == "" {
		d.t.Fatal("cartd did not start")
	}
	harness.Await(d.t, "the node is ready", func() bool { return n.ReadyStatus() == http.StatusOK })
	d.node = n
	return []*harness.Process{n}
}

func (d *standalone) stop() {
	d.t.Helper()
	if d.crashes {
		d.node.Kill()
	} else if code := d.node.Terminate(); code != 0 {
		d.t.Errorf("got exit code %d, want 0", code)
	}
	if strings.Contains(d.node.Output(), "damaged") {
		d.t.Error("the node logged damaged data")
	}
}

// regional is a deployment of three nodes.
type regional struct {
	t      *testing.T
	args   []string
	rolls  bool // the nodes are restarted one at a time, instead of all together
	region mixedRegion
}

func (d *regional) run(program string) []*harness.Process {
	d.t.Helper()
	switch {
	case d.region.Cluster == nil:
		d.region = newMixedRegion(d.t, pgtest.New(d.t), program, d.args...)
	case d.rolls:
		for i := range d.region.Nodes {
			d.region.install(i, program)
			d.region.wantNoRejectedPayloads()
		}
	default:
		d.region.stopAndStart(program)
	}
	d.region.Placed()
	d.region.awaitOutdated()
	return d.region.processes()
}

// inbox is a shop's webhook receiver.
type inbox struct {
	t *testing.T

	mu        sync.Mutex
	completed map[string]client.Checkout // the data of checkout.completed, by checkout id
	stalled   map[string]chan struct{}   // by checkout id; closed by resume
}

func newInbox(t *testing.T) *inbox {
	return &inbox{t: t, completed: make(map[string]client.Checkout), stalled: make(map[string]chan struct{})}
}

func (in *inbox) receive(r *http.Request, body []byte) int {
	var event struct {
		Type string
		Data client.Checkout
	}
	if err := json.Unmarshal(body, &event); err != nil {
		in.t.Errorf("webhook %s: %v", body, err)
	}
	if event.Type != "checkout.completed" {
		return http.StatusNoContent
	}
	in.mu.Lock()
	resumed := in.stalled[event.Data.ID]
	in.mu.Unlock()
	if resumed != nil {
		select {
		case <-resumed:
		case <-r.Context().Done():
			return http.StatusServiceUnavailable
		}
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.completed[event.Data.ID] = event.Data
	return http.StatusNoContent
}

// stall leaves the checkout's checkout.completed without a response until resume is called. An error response would
// not do, because the second one postpones the event by five minutes.
func (in *inbox) stall(id string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.stalled[id] = make(chan struct{})
}

func (in *inbox) resume() {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, resumed := range in.stalled {
		close(resumed)
	}
	clear(in.stalled)
}

// await waits for the checkout's checkout.completed, and returns its data.
func (in *inbox) await(id string) (data client.Checkout) {
	in.t.Helper()
	harness.Await(in.t, "checkout.completed arrives for "+id, func() (arrived bool) {
		in.mu.Lock()
		defer in.mu.Unlock()
		data, arrived = in.completed[id]
		return arrived
	})
	return data
}

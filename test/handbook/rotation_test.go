package handbook

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/gossip"
	"cartd/internal/node/reload"
	"cartd/internal/ops/rotation"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func TestHandbookRotation(t *testing.T) {
	followPage(t, readPage(t, "rotation.md"),
		handbook.Scenario{Name: "regions", Sections: []string{"The three steps"}, Run: rotateInTwoRegions},
		handbook.Scenario{Name: "roles", Sections: []string{"Two alternating roles"}, Run: alternateRoles("")},
		handbook.Scenario{Name: "roles behind a transaction pooler", Run: alternateRoles("transaction")},
		handbook.Scenario{Name: "roles behind a session pooler", Run: alternateRoles("session")},
		handbook.Scenario{Name: "roles during an upgrade", Run: upgradeAsMember},
		handbook.Scenario{Name: "mistakes", Run: rotateWithMistakes},
		handbook.Scenario{Name: "leak", Sections: []string{"A leaked key"}, Run: rotateLeakedKey},
	)
	page := readPage(t, "rotation.md")
	readPage(t, "reference/security.md").Says(t, "The cluster key file",
		fmt.Sprintf("up to %d keys", gossip.MaxKeys), "the file every "+handbook.Period(reload.Every))
	page.Says(t, "What to expect", fmt.Sprintf("more than %d", gossip.MaxKeys))
	page.Says(t, "A leaked key", "closed within "+handbook.Duration(2*reload.Every), fmt.Sprintf("sleep %d", 3*reload.Every/time.Second))
}

// keyHosts is a set of simulated hosts, each with a node and its own cluster key file.
type keyHosts struct {
	t     *testing.T
	o     *handbook.Operator
	old   gossip.Key
	names []string
	files []string
}

func newKeyHosts(t *testing.T, o *handbook.Operator) *keyHosts {
	h := &keyHosts{t: t, o: o, old: gossip.GenerateKey()}
	filetest.Replace(t, filepath.Join(o.Dir, "cluster.keys"), h.old.Text())
	o.Set("KEYS", "cluster.keys")
	s := o.Section("The cluster key")
	list := s.Inline(`cartd keys list "$KEYS"`).Succeeds()
	s.Shows(list, "in use")
	o.Set("OLD", strings.Fields(list)[0])
	return h
}

// region adds size hosts and starts a region on them.
func (h *keyHosts) region(size int, args ...string) *harness.Cluster {
	c := &harness.Cluster{T: h.t, URL: pgtest.New(h.t), Args: args}
	for range size {
		name := fmt.Sprint("node-", len(h.names))
		c.Key = filepath.Join(h.o.Host(name), "cluster.keys")
		filetest.Replace(h.t, c.Key, h.old.Text())
		c.Nodes, h.names, h.files = append(c.Nodes, c.Launch()), append(h.names, name), append(h.files, c.Key)
	}
	c.AwaitLinked()
	h.selectHosts(h.names...)
	return c
}

// selectHosts sets NODES, the hosts on which the following command blocks act.
func (h *keyHosts) selectHosts(names ...string) { h.o.Set("NODES", strings.Join(names, " ")) }

// add runs the first rotation step and returns the fingerprint of the new key.
func (h *keyHosts) add() string {
	s := h.o.Section("The three steps")
	output := s.Run("keys add")
	s.Shows(output, "has 3f2a7c15 now")
	fresh := strings.Fields(output)[2]
	h.o.Set("NEW", fresh)
	return fresh
}

// awaitCommand repeats a command from section s until it exits with code and prints message, which s must quote.
func awaitCommand(t *testing.T, s handbook.Section, command string, code int, message string) (output string) {
	t.Helper()
	s.Says(message)
	defer func() { t.Logf("%s:\n%s", command, output) }()
	pace := time.Tick(250 * time.Millisecond)
	harness.Await(t, command+" says "+message, func() bool {
		<-pace
		var got int
		output, got = s.Inline(command).Wait()
		return got == code && handbook.Has(output, message)
	})
	return output
}

// rotateInTwoRegions rotates the key while the operator queries only one region and skips the other at each step. The
// next step must wait for the skipped region.
func rotateInTwoRegions(t *testing.T, o *handbook.Operator) {
	h := newKeyHosts(t, o)
	eu := h.region(3, "--region", "eu", "--wan-listen", "127.0.0.1:0")
	us := h.region(1, "--region", "us", "--wan-listen", "127.0.0.1:0", "--join-wan", eu.Node(0).WAN)
	harness.AwaitRegions(t, []*harness.Cluster{eu, us})
	o.Set("CARTD_ADMIN", adminsOf(eu))
	shop := harness.SendShoppers(t, eu, us)
	steps := o.Section("The three steps")
	startBlockedStep := func(step, message string) *handbook.Job {
		steps.Says(message)
		before, job := filetest.Content(t, h.files[0]), steps.Start(step)
		harness.Await(t, "the step waits for region us", func() bool { return handbook.Has(job.Output(), message+"us/") })
		if job.Ended() || filetest.Content(t, h.files[0]) != before {
			t.Fatalf("%s did not wait:\n%s", step, job.Output())
		}
		return job
	}

	h.selectHosts(h.names[:3]...)
	fresh := h.add()
	awaitCommand(t, steps, "cartd keys status", 1, "missing at node …")
	use := startBlockedStep("keys use", "missing at node …")
	filetest.Replace(t, h.files[3], filetest.Content(t, h.files[0]))
	use.Succeeds()

	h.selectHosts(h.names...)
	remove := startBlockedStep("keys remove", "in use at node …")
	h.selectHosts(h.names[3])
	steps.Run("keys use")
	steps.Shows(remove.Succeeds(), "no other key")

	harness.AwaitRegions(t, []*harness.Cluster{eu, us})
	for _, n := range slices.Concat(eu.Nodes, us.Nodes) {
		doc := n.Status()
		if keys := slices.Compact(append(rotation.LinkKeys(&doc), doc.Node.Keys...)); !slices.Equal(keys, []string{fresh}) {
			t.Errorf("a node and its links use keys %v, want only %s", keys, fresh)
		}
	}
	shop.Served()
	shop.StopAndAudit()

	us.KillAll()
	awaitCommand(t, steps, "cartd keys status", 1, "region us is unreachable")
	o.Start("until cartd regions forget us; do sleep 1; done; until cartd keys status; do sleep 1; done").Succeeds()
}

const rejectedGossip = `cartd_gossip_refused_total{reason="gossip-key"}`

// rotateWithMistakes makes three mistakes: it corrupts a key file, rotates while a node is down, and uses a key too
// early.
func rotateWithMistakes(t *testing.T, o *handbook.Operator) {
	h := newKeyHosts(t, o)
	c := h.region(3)
	shop := harness.SendShoppers(t, c)
	steps, s := o.Section("The three steps"), o.Section("What to expect")

	s.Says("`cartd_file_good` to 0", "exits with 2")
	filetest.Replace(t, h.files[2], h.old.Text()[:30])
	c.Signal(syscall.SIGHUP)
	harness.Await(t, "the node reports its invalid key file", func() bool {
		n := c.Node(2)
		return strings.Contains(n.Status().Files[status.ClusterKeysFile].LastError, "line 1") && strings.Contains(n.Output(), "line 1") &&
			n.Metric(`cartd_file_good{flag="cluster-key-file"}`) == 0
	})
	c.AwaitLinked()
	if code := harness.Launch(t, t.TempDir(), "--cluster-key-file", h.files[2]).ExitCode(); code != 2 {
		t.Errorf("starting with an invalid key file: got exit code %d, want 2", code)
	}
	filetest.Replace(t, h.files[2], h.old.Text())

	c.Node(2).Terminate()
	o.Set("CARTD_ADMIN", adminsOf(&harness.Cluster{Nodes: c.Nodes[:2]}))
	h.selectHosts(h.names[:2]...)
	h.add()
	steps.Run("keys use")
	steps.Run("keys remove")
	c.Set(2, c.Launch())
	o.Set("CARTD_ADMIN", adminsOf(&harness.Cluster{Nodes: c.Nodes[2:]}))
	awaitCommand(t, s, "cartd healthcheck", 1, "the cluster key was rejected by …")
	harness.Await(t, "the other nodes count the rejected gossip", func() bool { return c.Node(0).Metric(rejectedGossip) > 0 })
	shop.Served()
	if code := c.Node(2).ReadyStatus(); code != http.StatusServiceUnavailable {
		t.Errorf("/readyz of a node with a removed key: got %d, want 503", code)
	}
	keys := filetest.Content(t, h.files[0])
	filetest.Replace(t, h.files[2], keys)
	c.AwaitLinked()

	early := gossip.GenerateKey().Text() + "\n"
	filetest.Replace(t, h.files[2], early+keys)
	harness.Await(t, "the node is considered dead", func() bool { return len(c.Node(0).Status().Members) == 1 })
	for _, file := range h.files[:2] {
		filetest.Replace(t, file, keys+early)
	}
	harness.Await(t, "the node has rejoined", func() bool { return len(c.Node(0).Status().Members) == 2 })
	c.AwaitLinked()
	shop.Served()
	shop.StopAndAudit()
}

// rotateLeakedKey locks out a fourth node that has the leaked key and takes no part in the rotation. All hosts export
// CARTD_ADMIN and a misspelled variable.
func rotateLeakedKey(t *testing.T, o *handbook.Operator) {
	h := newKeyHosts(t, o)
	c := h.region(3)
	o.Set("CARTD_ADMIN", adminsOf(c))
	for _, name := range h.names {
		o.Host(name, "CARTD_ADMIN="+adminsOf(c), "CARTD_AMDIN=")
	}
	c.Key = filetest.New(t, h.old.Text())
	intruder := c.Launch()
	harness.Await(t, "the intruder is linked", func() bool { return intruder.Status().Linked == 3 })
	shop := harness.SendShoppers(t, c)

	s := o.Section("A leaked key")
	s.Run("--force")
	harness.Await(t, "the intruder has no link", func() bool { return intruder.Status().Linked == 0 })
	if output := awaitCommand(t, s, "cartd keys status", 0, "there is no other key"); strings.Count(output, "127.0.0.1:") != 3 ||
		strings.Contains(output, h.old.Fingerprint().String()) {
		t.Errorf("want three nodes that have only the new key, got:\n%s", output)
	}
	s.Says("cartd_gossip_refused_total")
	harness.Await(t, "the intruder's gossip is counted as rejected", func() bool { return c.Node(0).Metric(rejectedGossip) > 0 })
	c.Node(0).Metric(`cartd_gossip_refused_total{reason="link-certificate"}`) // check only that it exists: which side dials is random
	c.AwaitLinked()
	shop.Served()
	shop.StopAndAudit()
}

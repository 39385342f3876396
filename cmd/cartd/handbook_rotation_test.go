package main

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
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
)

func TestHandbookRotation(t *testing.T) {
	followPage(t, "rotation.md",
		handbook.Scenario{Name: "regions", Sections: []string{"The three steps"}, Run: rotateInTwoRegions},
		handbook.Scenario{Name: "mistakes", Run: rotateWithMistakes},
		handbook.Scenario{Name: "leak", Sections: []string{"A leaked key"}, Run: rotateLeakedKey},
	)
	page := readPage(t, "rotation.md")
	page.Says(t, "Rotating keys", fmt.Sprintf("up to %d keys", gossip.MaxKeys), "the file every "+handbook.Period(reload.Every))
	page.Says(t, "What to expect", fmt.Sprintf("more than %d", gossip.MaxKeys))
	page.Says(t, "A leaked key", "closed within "+handbook.Duration(2*reload.Every), fmt.Sprintf("sleep %d", 3*reload.Every/time.Second))
}

// keyHosts are hosts with a node and a file of keys each.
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
	s := o.Section("Rotating keys")
	list := s.Inline(`cartd keys list "$KEYS"`).Succeeds()
	s.Shows(list, "in use")
	o.Set("OLD", strings.Fields(list)[0])
	return h
}

// region starts nodes on so many more hosts.
func (h *keyHosts) region(size int, args ...string) *cluster {
	c := &cluster{t: h.t, url: pgtest.New(h.t), args: args}
	for range size {
		name := fmt.Sprint("node-", len(h.names))
		c.key = filepath.Join(h.o.Host(name), "cluster.keys")
		filetest.Replace(h.t, c.key, h.old.Text())
		c.nodes, h.names, h.files = append(c.nodes, c.launch()), append(h.names, name), append(h.files, c.key)
	}
	c.awaitLinked()
	h.on(h.names...)
	return c
}

// on has the blocks that follow go to some hosts.
func (h *keyHosts) on(names ...string) { h.o.Set("NODES", strings.Join(names, " ")) }

// add takes the first step, and returns the fingerprint that it prints.
func (h *keyHosts) add() string {
	s := h.o.Section("The three steps")
	said := s.Run("keys add")
	s.Shows(said, "has 3f2a7c15 now")
	fresh := strings.Fields(said)[2]
	h.o.Set("NEW", fresh)
	return fresh
}

// awaitAnswer repeats a command of a section until it exits with a code and prints a message of that section.
func awaitAnswer(t *testing.T, s handbook.Section, command string, code int, message string) (said string) {
	t.Helper()
	s.Says(message)
	defer func() { t.Logf("%s:\n%s", command, said) }()
	pace := time.Tick(250 * time.Millisecond)
	await(t, command+" says "+message, func() bool {
		<-pace
		var got int
		said, got = s.Inline(command).Wait()
		return got == code && handbook.Has(said, message)
	})
	return said
}

// The operator asks one region, and forgets the other one at each step.
func rotateInTwoRegions(t *testing.T, o *handbook.Operator) {
	h := newKeyHosts(t, o)
	eu := h.region(3, "--region", "eu", "--wan-listen", "127.0.0.1:0")
	us := h.region(1, "--region", "us", "--wan-listen", "127.0.0.1:0", "--join-wan", eu.node(0).wan)
	awaitRegions(t, []*cluster{eu, us})
	o.Set("CARTD_ADMIN", adminsOf(eu))
	shop := sendShoppers(t, eu, us)
	steps := o.Section("The three steps")
	held := func(step, message string) *handbook.Job {
		steps.Says(message)
		before, job := filetest.Content(t, h.files[0]), steps.Start(step)
		await(t, "the step waits for us", func() bool { return handbook.Has(job.Output(), message+"us/") })
		if job.Ended() || filetest.Content(t, h.files[0]) != before {
			t.Fatalf("%s did not wait:\n%s", step, job.Output())
		}
		return job
	}

	h.on(h.names[:3]...)
	fresh := h.add()
	awaitAnswer(t, steps, "cartd keys status", 1, "missing at node …")
	use := held("keys use", "missing at node …")
	filetest.Replace(t, h.files[3], filetest.Content(t, h.files[0]))
	use.Succeeds()

	h.on(h.names...)
	remove := held("keys remove", "in use at node …")
	h.on(h.names[3])
	steps.Run("keys use")
	steps.Shows(remove.Succeeds(), "no other key")

	awaitRegions(t, []*cluster{eu, us})
	for _, n := range slices.Concat(eu.nodes, us.nodes) {
		z := n.status()
		if keys := slices.Compact(append(rotation.LinkKeys(&z), z.Node.Keys...)); !slices.Equal(keys, []string{fresh}) {
			t.Errorf("a node and its links have the keys %v, not %s alone", keys, fresh)
		}
	}
	shop.served()
	shop.audit()

	us.killAll()
	awaitAnswer(t, steps, "cartd keys status", 1, "region us cannot be reached")
	o.Start("until cartd regions forget us; do sleep 1; done; until cartd keys status; do sleep 1; done").Succeeds()
}

const refusedGossip = `cartd_gossip_refused_total{reason="gossip-key"}`

// A file is spoilt, a node is down while the key changes, and a key is used too early.
func rotateWithMistakes(t *testing.T, o *handbook.Operator) {
	h := newKeyHosts(t, o)
	c := h.region(3)
	shop := sendShoppers(t, c)
	steps, s := o.Section("The three steps"), o.Section("What to expect")

	s.Says("`cartd_file_good` to 0", "exits with 2")
	filetest.Replace(t, h.files[2], h.old.Text()[:30])
	c.signal(syscall.SIGHUP)
	await(t, "the node tells of its file", func() bool {
		n := c.node(2)
		return strings.Contains(n.status().Files[keyFileFlag].LastError, "line 1") && strings.Contains(n.output(), "line 1") &&
			n.metric(`cartd_file_good{flag="cluster-key-file"}`) == 0
	})
	c.awaitLinked()
	if code := launch(t, t.TempDir(), "--cluster-key-file", h.files[2]).exitCode(); code != 2 {
		t.Errorf("a node that starts with that file exits with %d", code)
	}
	filetest.Replace(t, h.files[2], h.old.Text())

	c.node(2).terminate()
	o.Set("CARTD_ADMIN", adminsOf(&cluster{nodes: c.nodes[:2]}))
	h.on(h.names[:2]...)
	h.add()
	steps.Run("keys use")
	steps.Run("keys remove")
	c.set(2, c.launch())
	o.Set("CARTD_ADMIN", adminsOf(&cluster{nodes: c.nodes[2:]}))
	awaitAnswer(t, s, "cartd healthcheck", 1, "its cluster key is refused by …")
	await(t, "the others count it", func() bool { return c.node(0).metric(refusedGossip) > 0 })
	shop.served()
	if code := c.node(2).readyStatus(); code != http.StatusServiceUnavailable {
		t.Errorf("/readyz of a node with a removed key is %d", code)
	}
	keys := filetest.Content(t, h.files[0])
	filetest.Replace(t, h.files[2], keys)
	c.awaitLinked()

	early := gossip.GenerateKey().Text() + "\n"
	filetest.Replace(t, h.files[2], early+keys)
	await(t, "the node is taken for dead", func() bool { return len(c.node(0).status().Members) == 1 })
	for _, file := range h.files[:2] {
		filetest.Replace(t, file, keys+early)
	}
	await(t, "it is found again", func() bool { return len(c.node(0).status().Members) == 2 })
	c.awaitLinked()
	shop.served()
	shop.audit()
}

// A fourth node has the key, and takes no step. CARTD_ADMIN is exported on all hosts, beside a misspelt variable.
func rotateLeakedKey(t *testing.T, o *handbook.Operator) {
	h := newKeyHosts(t, o)
	c := h.region(3)
	o.Set("CARTD_ADMIN", adminsOf(c))
	for _, name := range h.names {
		o.Host(name, "CARTD_ADMIN="+adminsOf(c), "CARTD_AMDIN=")
	}
	c.key = filetest.New(t, h.old.Text())
	stranger := c.launch()
	await(t, "the stranger is linked", func() bool { return stranger.status().Linked == 3 })
	shop := sendShoppers(t, c)

	s := o.Section("A leaked key")
	s.Run("--force")
	await(t, "the stranger has no link", func() bool { return stranger.status().Linked == 0 })
	if said := awaitAnswer(t, s, "cartd keys status", 0, "there is no other key"); strings.Count(said, "127.0.0.1:") != 3 ||
		strings.Contains(said, h.old.Fingerprint().String()) {
		t.Errorf("not three nodes with a new key:\n%s", said)
	}
	s.Says("cartd_gossip_refused_total")
	await(t, "the stranger is counted", func() bool { return c.node(0).metric(refusedGossip) > 0 })
	c.node(0).metric(`cartd_gossip_refused_total{reason="link-certificate"}`) // it is there; who dials whom is drawn
	c.awaitLinked()
	shop.served()
	shop.audit()
}

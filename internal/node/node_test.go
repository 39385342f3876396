package node

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"testing"
	"time"

	"cartd/gossip"
	"cartd/internal/node/reload"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

func TestMain(m *testing.M) {
	code := m.Run()
	if err := pgtest.Close(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// await polls holds until it returns true, and fails the test after a minute.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	deadline, tick := time.After(time.Minute), time.Tick(20*time.Millisecond)
	for !holds() {
		select {
		case <-tick:
		case <-deadline:
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

const anyPort = "127.0.0.1:0"

// standaloneConfig returns the configuration of a standalone node with free ports, a temporary data directory and no
// drain time.
func standaloneConfig(t *testing.T) Config {
	c := Defaults()
	c.Listen, c.AdminListen, c.DataDir = anyPort, anyPort, t.TempDir()
	c.Cluster.DrainTime = 0
	return c
}

// withTLS returns the configuration of a standalone node that uses the given certificate.
func withTLS(t *testing.T, certFile, keyFile string) Config {
	t.Helper()
	cert, err := reload.ReadCertificate(certFile, keyFile)
	if err != nil {
		t.Fatal(err)
	}
	c := standaloneConfig(t)
	c.Public.Certificate = cert
	return c
}

// regionConfig returns the configuration of a region's first node, with short shutdown times.
func regionConfig(t *testing.T, databaseURL string) Config {
	t.Helper()
	keys, err := gossip.NewKeyring(gossip.GenerateKey())
	if err != nil {
		t.Fatal(err)
	}
	c := standaloneConfig(t)
	c.DatabaseURL, c.Dev = databaseURL, true
	c.Cluster.Keys, c.Cluster.GossipListen, c.Cluster.LinkListen = &keys, anyPort, anyPort
	c.Cluster.FlushTime = time.Second
	return c
}

// mustStart starts a node that runs until the test ends.
func mustStart(t *testing.T, c Config) *Node {
	t.Helper()
	n, err := Start(t.Context(), c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Stop(); err != nil {
			t.Error(err)
		}
	})
	return n
}

func TestAPIAddrWithTLS(t *testing.T) {
	cert, key := filetest.WriteCertificate(t, t.TempDir(), "one")
	n := mustStart(t, withTLS(t, cert, key))
	if at := n.apiAddr(); at != "https://"+n.Addr().String() {
		t.Errorf("got the advertised API address %s, want an https URL", at)
	}
}

package database

import (
	"io"
	"net"
	"sync"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// echoingDatabase returns a database on a server that returns what it receives.
func echoingDatabase(t *testing.T) *Database {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	var serving sync.WaitGroup
	t.Cleanup(func() {
		listener.Close()
		serving.Wait()
	})
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() {
				defer conn.Close()
				_, _ = io.Copy(conn, conn)
			})
		}
	})
	return newDatabase(mustParse(t, "postgres://me@"+listener.Addr().String()), "eu", "own")
}

func startProxy(t *testing.T, d *Database) *Proxy {
	p, err := d.listen(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	p.endCheck()
	return p
}

func dial(t *testing.T, p *Proxy) net.Conn {
	conn, err := net.Dial("tcp", p.listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func wantEcho(t *testing.T, what string, conn net.Conn, want bool) {
	t.Helper()
	_, err := conn.Write([]byte{1})
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	if works := err == nil; works != want {
		t.Errorf("%s: works is %v, want %v (%v)", what, works, want, err)
	}
}

func TestStoppedDatabaseCutsAllNodes(t *testing.T) {
	d := echoingDatabase(t)
	first, second := startProxy(t, d), startProxy(t, d)
	open := dial(t, first)
	wantEcho(t, "before the stop", open, true)

	d.Stop()
	wantEcho(t, "an open connection", open, false)
	wantEcho(t, "a new connection", dial(t, second), false)

	d.Start()
	wantEcho(t, "after the start", dial(t, first), true)
}

func TestCutProxyAffectsOnlyItsNode(t *testing.T) {
	d := echoingDatabase(t)
	killed, other := startProxy(t, d), startProxy(t, d)
	own, others := dial(t, killed), dial(t, other)
	wantEcho(t, "before the cut", own, true)
	wantEcho(t, "another node before the cut", others, true)

	killed.Cut()
	d.Start()
	wantEcho(t, "an open connection", own, false)
	wantEcho(t, "a new connection", dial(t, killed), false)
	wantEcho(t, "another node", others, true)
}

package pg

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sys/unix"

	"cartd/internal/testutil/pgtest"
)

// dropIncoming makes a socket lose all packets that it receives, including the acknowledgements of its own.
func dropIncoming(t *testing.T, socket *net.TCPConn) {
	t.Helper()
	raw, err := socket.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}

	acceptNothing := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	var attachErr error
	err = raw.Control(func(fd uintptr) {
		attachErr = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &acceptNothing)
	})
	if err := errors.Join(err, attachErr); err != nil {
		t.Fatal(err)
	}
}

func TestConnectionThatLosesItsPacketsAlwaysLeavesThePool(t *testing.T) {
	t.Parallel()
	behindFirewall(t, func(t *testing.T, server *pgtest.Server, firewall *pgtest.Firewall, s *DB) {
		conn, err := withConnection(s.pool, func() (*pgxpool.Conn, error) { return s.pool.Acquire(background) })
		if err != nil {
			t.Fatal(err)
		}
		socket := tcpSocketOf(conn.Conn())
		conn.Release()

		abandonStatement(t, server, s, func() {
			for range maxShortDrains {
				s.pool.drainer.allowShortDrain(time.Now())
			}
			dropIncoming(t, socket)
			firewall.DelayNew(2 * drainLimit) // as for a distant server, the loss shows only after the first check
		})

		ctx, cancel := context.WithTimeout(background, 12*time.Second) // the driver alone would wait 15 s
		defer cancel()
		if err := s.Read(ctx, func(b *pgx.Batch) { b.Queue("SELECT 1") }); err != nil {
			t.Errorf("no new connection: %v", err)
		}
		server.AwaitSleepers(t, 0, "the statement keeps running")
	})
}

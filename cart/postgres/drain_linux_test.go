package postgres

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
	behindFirewall(t, func(t *testing.T, server *pgtest.Server, _ *pgtest.Firewall, s *Sidecar) {
		conn, err := withConnection(s.pool, func() (*pgxpool.Conn, error) { return s.pool.Acquire(background) })
		if err != nil {
			t.Fatal(err)
		}
		socket := tcpSocketOf(conn.Conn())
		dropIncoming(t, socket)

		ctx, cancel := context.WithCancel(background)
		defer cancel()
		result := conn.Conn().PgConn().Exec(ctx, "SELECT pg_sleep(600)")
		await(t, "the statement is not sent again", func() bool { return isRetransmitting(socket) })
		awaitSleepers(t, server, 1, "the statement does not start")

		for range maxShortDrains {
			s.pool.drainer.allowShortDrain(time.Now())
		}
		cancel()
		_ = result.Close() // reports the cancellation
		conn.Release()

		ctx, cancel = context.WithTimeout(background, 12*time.Second) // the driver alone would wait 15 s
		defer cancel()
		if err := s.Read(ctx, func(b *pgx.Batch) { b.Queue("SELECT 1") }); err != nil {
			t.Errorf("no new connection: %v", err)
		}
		awaitSleepers(t, server, 0, "the statement keeps running")
	})
}

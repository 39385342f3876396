package postgres

import (
	"crypto/tls"
	"net"
	"time"

	"github.com/jackc/pgx/v5"
)

// drainLimit lets a nearby server close an abandoned connection in order, so that it logs no reset.
const drainLimit = 250 * time.Millisecond

// limitDrain keeps a dead connection from occupying its place in a pool. After a timeout, the driver cancels the statement
// through a new connection, and then reads the old one until the server closes it, for up to 15 s.
//
// Only the reading side is shut down, which the peer does not notice. A pooler ignores the cancellation if its client has
// already disconnected, and would leave the statement running.
func limitDrain(c *pgx.Conn) {
	if !c.IsClosed() {
		return
	}

	select {
	case <-c.PgConn().CleanupDone():
		return
	case <-time.After(drainLimit):
	}

	socket := c.PgConn().Conn()
	if encrypted, ok := socket.(*tls.Conn); ok {
		socket = encrypted.NetConn()
	}
	if tcp, ok := socket.(*net.TCPConn); ok {
		_ = tcp.CloseRead() // the driver may have closed it meanwhile
	}
}

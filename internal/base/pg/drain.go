package pg

import (
	"crypto/tls"
	"net"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// driverDrain is how long the driver waits for the server to close an abandoned connection.
	driverDrain = 15 * time.Second
	// drainLimit lets a nearby server close an abandoned connection in order, so that it logs no reset.
	drainLimit = 250 * time.Millisecond
	// maxShortDrains is how many places a pool frees early within driverDrain, without a sign of a network fault.
	maxShortDrains = 2
)

// drainer keeps dead connections from occupying a whole pool. After a timeout, the driver cancels the statement through a
// new connection, and then reads the old one until the server closes it.
//
// If the server's machine acknowledges no packets, as after a firewall has forgotten the connection, its place is freed early.
// Any other connection may have a commit that waits for a stalled disk. The server cannot cancel that, so each replacement would
// add a session. Only a few such places are freed early, in case the connection has died behind a proxy.
type drainer struct {
	stopped chan struct{} // closed once the pool opens no more connections
	stop    func()

	mu          sync.Mutex
	shortDrains [maxShortDrains]time.Time // when places were last freed early
}

func newDrainer() *drainer {
	d := &drainer{stopped: make(chan struct{})}
	d.stop = sync.OnceFunc(func() { close(d.stopped) })
	return d
}

// drain is called before a connection leaves its pool.
func (d *drainer) drain(c *pgx.Conn) {
	socket := tcpSocketOf(c)
	if !c.IsClosed() || socket == nil {
		return
	}

	drained := c.PgConn().CleanupDone()
	select {
	case <-drained:
		return
	case <-time.After(drainLimit):
	}

	freesEarly := isRetransmitting(socket) || d.allowShortDrain(time.Now())
	if !freesEarly {
		d.keepPlace(socket, drained)
	}

	// The peer does not notice this. A pooler ignores the cancellation if its client has already disconnected, and would
	// leave the statement running.
	_ = socket.CloseRead() // the driver may have closed it meanwhile
}

// keepPlace waits for up to driverDrain, until the connection is drained, its packets get lost or the pool closes. If the last
// statement arrived, a loss shows only after the cancellation, when the driver sends again.
func (d *drainer) keepPlace(socket *net.TCPConn, drained <-chan struct{}) {
	for waited := drainLimit; waited < driverDrain && !isRetransmitting(socket); waited += drainLimit {
		select {
		case <-drained:
			return
		case <-d.stopped:
			return
		case <-time.After(drainLimit):
		}
	}
}

// allowShortDrain reports whether a place may be freed early, and counts it if so.
func (d *drainer) allowShortDrain(now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()

	for i, last := range d.shortDrains {
		if now.Sub(last) >= driverDrain {
			d.shortDrains[i] = now
			return true
		}
	}
	return false
}

// tcpSocketOf returns the socket of c, or nil if c does not use TCP.
func tcpSocketOf(c *pgx.Conn) *net.TCPConn {
	socket := c.PgConn().Conn()
	if encrypted, ok := socket.(*tls.Conn); ok {
		socket = encrypted.NetConn()
	}

	tcp, _ := socket.(*net.TCPConn)
	return tcp
}

package postgres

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
	// maxShortDrains is how many places a pool frees early within driverDrain.
	maxShortDrains = 2
)

// drainer keeps dead connections from occupying a whole pool. After a timeout, the driver cancels the statement through a
// new connection, and then reads the old one until the server closes it.
//
// A connection that a firewall has forgotten looks like one whose commit waits for a stalled disk. But the server cannot cancel
// that commit, so each replacement would add a session. Only a few places are therefore freed early.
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
	if !c.IsClosed() {
		return
	}

	drained := c.PgConn().CleanupDone()
	select {
	case <-drained:
		return
	case <-time.After(drainLimit):
	}

	if !d.allowShortDrain(time.Now()) {
		select {
		case <-drained:
			return
		case <-d.stopped:
		}
	}
	closeRead(c.PgConn().Conn())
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

// closeRead ends the driver's wait without the peer noticing. A pooler ignores the cancellation if its client has already
// disconnected, and would leave the statement running.
func closeRead(socket net.Conn) {
	if encrypted, ok := socket.(*tls.Conn); ok {
		socket = encrypted.NetConn()
	}
	if tcp, ok := socket.(*net.TCPConn); ok {
		_ = tcp.CloseRead() // the driver may have closed it meanwhile
	}
}

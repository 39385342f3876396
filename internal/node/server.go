package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"
)

// Bounds on connections. Slow clients lose theirs.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 10 * time.Second // headers and the 64 KiB of a body
	writeTimeout      = 30 * time.Second // since the headers were read: a body that is too slow gets its answer
	idleTimeout       = 2 * time.Minute
	maxHeaderBytes    = 32 << 10
)

// closing has clients close their connection after an answer, from when the node is not ready any more: one
// that is still open when the listener closes may be closed under a request. So it has after a body in chunks: net/http
// does not tell whether a length was given as well, by which a proxy may have sent what follows. [RFC 9112, 6.3]
func (n *Node) withConnectionClose(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n.running.Err() != nil || r.TransferEncoding != nil {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// serve serves a listener for operators or other nodes until stop.
func (n *Node) serve(l net.Listener, server *http.Server) {
	n.configureServer(server)
	server.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: maxStreams, MaxReceiveBufferPerStream: streamWindow}
	n.runServer(l, server)
}

// configureServer sets what all servers of a node have in common.
func (n *Node) configureServer(server *http.Server) {
	server.ReadHeaderTimeout, server.ReadTimeout = readHeaderTimeout, readTimeout
	server.WriteTimeout, server.IdleTimeout = writeTimeout, idleTimeout
	server.DisableGeneralOptionsHandler = true // "OPTIONS *" is a path that there is not
	server.ErrorLog = slog.NewLogLogger(n.log.Handler(), slog.LevelDebug)
}

// runServer runs a server until stop.
func (n *Node) runServer(l net.Listener, server *http.Server) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			n.serveErrs <- err
		}
	}()
	n.onStop(stopTimeout, func(ctx context.Context) error {
		err := server.Shutdown(ctx)
		if err != nil {
			err = errors.Join(err, server.Close())
		}
		<-done
		return err
	})
}

package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"
)

// Limits of all HTTP servers of a node. A client that exceeds a timeout is disconnected.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 10 * time.Second // for the headers and a body of up to 64 KiB
	writeTimeout      = 30 * time.Second // from the end of the headers; long enough to respond after a body times out
	idleTimeout       = 2 * time.Minute  // on the public listener, only the default
	maxHeaderBytes    = 32 << 10
)

// withConnectionClose adds "Connection: close" to the response in two cases:
//
//   - The node is stopping. A connection that is still open when the listener closes could be closed just as the client
//     sends a request.
//   - The request body is chunked. net/http does not reveal whether the request also had a Content-Length, which a
//     proxy may have used to decide where the next request starts. [RFC 9112, 6.3]
func (n *Node) withConnectionClose(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n.running.Err() != nil || r.TransferEncoding != nil {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// serve runs the server for the admin listener, or for forwarded requests, until the node stops.
func (n *Node) serve(l net.Listener, server *http.Server) {
	n.configureServer(server)
	server.HTTP2 = &http.HTTP2Config{MaxConcurrentStreams: maxStreams, MaxReceiveBufferPerStream: streamWindow}
	n.runServer(l, server)
}

// configureServer applies the timeouts and logging that all servers of a node share.
func (n *Node) configureServer(server *http.Server) {
	server.ReadHeaderTimeout, server.ReadTimeout = readHeaderTimeout, readTimeout
	server.WriteTimeout, server.IdleTimeout = writeTimeout, idleTimeout
	server.DisableGeneralOptionsHandler = true // treat "OPTIONS *" like any unknown path
	server.ErrorLog = slog.NewLogLogger(n.log.Handler(), slog.LevelDebug)
}

// runServer serves l in a new goroutine, and registers a step that shuts the server down gracefully. If the server
// fails, [Node.Wait] returns the error.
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

package tunnel

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// pair is a client and a server on a network of pipes.
type pair struct {
	t       *testing.T
	client  *Client
	server  *Server
	release func() // lets requests for /slow finish

	accepted  chan net.Conn
	dialDelay time.Duration
	dialErr   error
	conns     []*lossyConn // the client's ends
	handled   atomic.Int64
}

// lossyConn drops all writes while it is cut.
type lossyConn struct {
	net.Conn
	cut, closed atomic.Bool
}

func (c *lossyConn) Write(b []byte) (int, error) {
	if c.cut.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c *lossyConn) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

func (p *pair) Accept() (net.Conn, error) {
	conn, open := <-p.accepted
	if !open {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (p *pair) Close() error {
	close(p.accepted)
	return nil
}

func (p *pair) Addr() net.Addr { return new(net.TCPAddr) }

func (p *pair) dial(context.Context, string, string) (net.Conn, error) {
	time.Sleep(p.dialDelay)
	if p.dialErr != nil {
		return nil, p.dialErr
	}
	near, far := net.Pipe()
	conn := &lossyConn{Conn: near}
	p.conns = append(p.conns, conn)
	p.accepted <- far
	return conn, nil
}

// withPair runs test against a server that echoes headers and bodies.
func withPair(t *testing.T, test func(*testing.T, *pair)) {
	synctest.Test(t, func(t *testing.T) {
		released := make(chan struct{})
		p := &pair{t: t, accepted: make(chan net.Conn), release: sync.OnceFunc(func() { close(released) })}
		p.server = NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			p.handled.Add(1)
			switch r.URL.Path {
			case "/slow":
				select {
				case <-released:
				case <-r.Context().Done():
				}
			case "/abort":
				_, _ = io.WriteString(w, "partial")
				panic(http.ErrAbortHandler)
			case "/panic":
				panic("bug")
			}
			maps.Copy(w.Header(), r.Header)
			w.Header().Set("Request", r.Method+" "+r.Host+r.URL.RequestURI())
			w.WriteHeader(http.StatusCreated)
			_, _ = io.Copy(w, r.Body)
		}), slog.New(slog.DiscardHandler))
		front := &http.Server{Handler: p.server, ReadTimeout: time.Second, WriteTimeout: time.Second}
		go front.Serve(p) //nolint:errcheck // it ends with ErrServerClosed, and synctest waits for it
		p.client = NewClient(&http.Transport{DialTLSContext: p.dial}, "tunnel")
		defer func() {
			p.client.Close()
			if err := errors.Join(front.Close(), p.server.Shutdown(t.Context())); err != nil {
				t.Error(err)
			}
		}()
		test(t, p)
	})
}

// echo sends text to path, and checks that a response has the same text.
func (p *pair) echo(timeout time.Duration, path, text string) error {
	ctx, cancel := context.WithTimeout(p.t.Context(), timeout)
	defer cancel()
	r, _ := http.NewRequestWithContext(ctx, http.MethodPost, "https://owner"+path, strings.NewReader(text))
	response, err := p.client.RoundTrip(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	if string(got) != text {
		p.t.Errorf("got %.20q (%d bytes), want %.20q (%d bytes)", got, len(got), text, len(text))
	}
	return err
}

func (p *pair) want(want error, path string) {
	p.t.Helper()
	if err := p.echo(time.Second, path, path); !errors.Is(err, want) {
		p.t.Errorf("%s: got error %v, want %v", path, err, want)
	}
}

// startSlow returns once a request waits in its handler.
func (p *pair) startSlow(timeout time.Duration) <-chan error {
	done := make(chan error, 1)
	go func() { done <- p.echo(timeout, "/slow", "slow") }()
	synctest.Wait()
	return done
}

func (p *pair) wantConnections(want int) {
	p.t.Helper()
	synctest.Wait()
	if len(p.conns) != want {
		p.t.Errorf("got %d connections, want %d", len(p.conns), want)
	}
}

func TestMessagesArriveUnchanged(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodDelete, "https://owner/a%2Fb/%C3%BC?x=1+2", nil)
		r.Host = "public"
		r.Header = http.Header{"Twice": {"b", "a"}, "Empty": {""}, "Absent": nil, "Bytes": {"\xff\r\n"}}
		response, err := p.client.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		want := http.Header{"Twice": {"b", "a"}, "Empty": {""}, "Bytes": {"\xff\r\n"}, "Request": {"DELETE public/a%2Fb/%C3%BC?x=1+2"}}
		if response.StatusCode != http.StatusCreated || !reflect.DeepEqual(response.Header, want) {
			t.Errorf("got %d %q, want 201 %q", response.StatusCode, response.Header, want)
		}
	})
}

func TestConcurrentCallsShareOneConnection(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		var calls sync.WaitGroup
		for i := range 100 {
			calls.Go(func() {
				for _, size := range []int{0, 100, maxFrameData - i, 3 * maxFrameData} {
					text := strings.Repeat(strconv.Itoa(i), size)[:size]
					if err := p.echo(time.Second, "/", text); err != nil {
						t.Error(err)
					}
				}
			})
		}
		calls.Wait()
		time.Sleep(time.Hour) // the timeouts of the upgrade no longer apply
		p.want(nil, "/")
		p.wantConnections(1)
	})
}

func TestOneCallDoesNotDisturbOthers(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		slow := p.startSlow(time.Hour)
		abandoned := p.startSlow(time.Minute)
		p.want(nil, "/")
		p.want(errAborted, "/abort")
		p.want(errAborted, "/panic")
		if err := p.echo(time.Second, "/", strings.Repeat("x", maxRequest)); !errors.Is(err, errTooLarge) {
			t.Errorf("got %v, want %v", err, errTooLarge)
		}
		if err := <-abandoned; !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want a timeout", err)
		}
		p.release()
		p.want(nil, "/")
		if err := <-slow; err != nil {
			t.Error(err)
		}
		p.wantConnections(1)
	})
}

func TestSilentTunnelIsReplaced(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		slow := p.startSlow(time.Hour)
		p.conns[0].cut.Store(true)
		p.want(context.DeadlineExceeded, "/")
		p.want(nil, "/")
		p.release()
		if err := <-slow; err != nil {
			t.Errorf("the call on the first tunnel: %v", err)
		}
		p.wantConnections(2)
		if !p.conns[0].closed.Load() {
			t.Error("the first tunnel is open after its last call")
		}
	})
}

func TestBrokenTunnelFailsItsCallsWithoutRepeatingThem(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		slow := p.startSlow(time.Hour)
		_ = p.conns[0].Close()
		if err := <-slow; !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("got %v, want %v", err, io.ErrClosedPipe)
		}
		p.dialErr = errors.New("refused")
		p.want(p.dialErr, "/")
		p.dialErr = nil
		p.want(nil, "/")
		if n := p.handled.Load(); n != 2 {
			t.Errorf("%d requests were handled, want 2", n)
		}
	})
}

func TestOpeningOutlastsItsFirstCall(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		p.dialDelay = 1500 * time.Millisecond
		p.want(context.DeadlineExceeded, "/")
		p.want(nil, "/")
		p.wantConnections(1)
		if n := p.handled.Load(); n != 1 {
			t.Errorf("%d requests were handled, want only the second", n)
		}
	})
}

func TestHandlersAreBounded(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		var calls []<-chan error
		for range maxHandlers {
			calls = append(calls, p.startSlow(time.Hour))
		}
		p.want(errAborted, "/")
		p.release()
		for _, done := range calls {
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}
		p.want(nil, "/")
	})
}

func TestShutdownFinishesRequests(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		slow := p.startSlow(time.Hour)
		stopped := make(chan error)
		go func() { stopped <- p.server.Shutdown(t.Context()) }()
		synctest.Wait()
		p.want(errAborted, "/")
		p.release()
		if err := errors.Join(<-slow, <-stopped); err != nil {
			t.Error(err)
		}
		if p.echo(time.Second, "/", "") == nil {
			t.Error("a request succeeded after the shutdown")
		}
	})
}

func TestShutdownTimesOut(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		slow := p.startSlow(time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := p.server.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want a timeout", err)
		}
		if err := <-slow; !errors.Is(err, io.EOF) {
			t.Errorf("got %v, want EOF", err)
		}
	})
}

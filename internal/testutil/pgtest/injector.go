package pgtest

import (
	"bufio"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

// Fault says how a statement fails. The zero value lets it succeed.
type Fault struct {
	// Code is the SQLSTATE of an error. The server itself raises it, and so aborts the transaction.
	Code string
	// Disconnect breaks the connection.
	Disconnect bool
	// Late runs the statement first. An error then follows its rows, as when its implicit commit fails. A broken connection
	// loses only the response, so the statement takes effect.
	Late bool
}

// Injector is a proxy on a loopback port that makes chosen statements fail. A batch counts as one statement.
type Injector struct {
	// URL reaches the database through the proxy.
	URL string

	mu     sync.Mutex
	choose func(sql string) Fault
}

// NewInjector starts a proxy in front of the server or pooler at a URL. Its clients must await each response before they send
// the next request, and disconnect before the test ends.
func NewInjector(tb testing.TB, target string) *Injector {
	tb.Helper()
	port := listenBefore(tb, target)
	injector := &Injector{URL: port.url}

	var running sync.WaitGroup
	serve := func(client, server net.Conn) {
		c := &faultyConn{injector: injector, client: client, server: server}
		running.Go(c.forwardRequests)
		running.Go(c.forwardResponses)
	}
	running.Go(func() { port.accept(serve) })

	tb.Cleanup(func() {
		_ = port.listener.Close()
		running.Wait()
	})
	return injector
}

// During calls run, and meanwhile asks choose for the fault of each statement, before the server receives it. Calls of choose
// do not overlap, and have ended when During returns.
func (i *Injector) During(run func(), choose func(sql string) Fault) {
	i.setChooser(choose)
	defer i.setChooser(nil)
	run()
}

func (i *Injector) setChooser(choose func(sql string) Fault) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.choose = choose
}

func (i *Injector) faultOf(sql string) Fault {
	i.mu.Lock()
	defer i.mu.Unlock()

	isStatement := sql != "" && sql != "-- ping" // a pool's pings depend on timing
	if i.choose == nil || !isStatement {
		return Fault{}
	}
	return i.choose(sql)
}

// faultyConn is one connection through an Injector.
type faultyConn struct {
	injector       *Injector
	client, server net.Conn
	dropsResponse  atomic.Bool
}

func (c *faultyConn) close() {
	_ = c.server.Close()
	_ = c.client.Close()
}

// forwardRequests collects the client's messages until they form a request, and then forwards it.
func (c *faultyConn) forwardRequests() {
	defer c.close()
	client := bufio.NewReader(c.client)
	prepared := make(map[string]string) // SQL by the statement's name

	var request []byte
	var statements []string
	for read := readStartup; ; read = readMessage {
		m, err := read(client)
		if err != nil {
			return
		}

		fields := strings.SplitN(string(m.Body), "\x00", 3)
		switch m.Type {
		case 'P':
			prepared[fields[0]] = fields[1]
		case 'B':
			statements = append(statements, prepared[fields[1]])
		case 'Q':
			statements = append(statements, fields[0])
		}

		if awaitsSync := strings.ContainsRune("PBDEC", rune(m.Type)); awaitsSync {
			request = m.appendTo(request)
			continue
		}

		if !c.forward(request, m, strings.Join(statements, "; ")) {
			return
		}
		request, statements = nil, nil
	}
}

// forward sends a request and its last message, with the fault for its SQL. It reports whether the connection stays open.
func (c *faultyConn) forward(request []byte, last Message, sql string) bool {
	fault := c.injector.faultOf(sql)
	switch {
	case fault.Disconnect && fault.Late:
		c.dropsResponse.Store(true)
	case fault.Disconnect:
		return false
	case fault.Code != "" && fault.Late && last.Type == 'S':
		request = appendFailure(request, fault.Code) // before the Sync, which would commit
	case fault.Code != "":
		request = nil
		last = failingQuery(fault.Code, sql)
	}

	_, err := c.server.Write(last.appendTo(request))
	return err == nil
}

func raise(code string) string {
	return "DO $$ BEGIN RAISE 'injected fault' USING ERRCODE = '" + code + "'; END $$"
}

// failingQuery returns a query that raises an error, and leaves the transaction as a failure of sql would.
func failingQuery(code, sql string) Message {
	query := raise(code)
	if strings.EqualFold(sql, "commit") {
		query = "ROLLBACK; " + query
	}
	return Message{'Q', []byte(query + "\x00")}
}

// appendFailure adds a statement that raises an error to a request of the extended protocol.
func appendFailure(request []byte, code string) []byte {
	for _, m := range []pgproto3.FrontendMessage{&pgproto3.Parse{Query: raise(code)}, &pgproto3.Bind{}, &pgproto3.Execute{}} {
		request, _ = m.Encode(request) // fails only for a huge message
	}
	return request
}

func (c *faultyConn) forwardResponses() {
	defer c.close()
	server := bufio.NewReader(c.server)

	const readyForQuery = 'Z'
	var response []byte
	for {
		m, err := readMessage(server)
		if err != nil {
			return
		}

		if c.dropsResponse.Load() {
			if m.Type == readyForQuery {
				return
			}
			continue
		}

		response = m.appendTo(response)
		if server.Buffered() > 0 {
			continue
		}
		if _, err := c.client.Write(response); err != nil {
			return
		}
		response = response[:0]
	}
}

//go:build e2e

package node

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/test/internal/harness"
)

// TestMalformedRequests sends invalid HTTP over raw connections. Such requests must neither change the cart nor affect
// other clients. If net/http rejects a request itself, the response is plain text instead of a problem.
func TestMalformedRequests(t *testing.T) {
	p := harness.Start(t, t.TempDir())
	path := p.Create(2)
	before := p.Must("GET", path, "").Header.Get("ETag")
	get := "GET " + path + " HTTP/1.1\r\nHost: localhost\r\n"
	post := "POST " + path + "/line-items HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
	const chunked = "Transfer-Encoding: chunked\r\n"
	chunk := fmt.Sprintf("400\r\n%s\r\n", strings.Repeat(" ", 0x400))
	const plainText = "text/plain; charset=utf-8"
	for _, test := range []struct {
		name, text string
		status     int
		problem    string // problem type, or the content type if the response is not a problem
		closes     bool
	}{
		{"not HTTP", "hello\r\n\r\n", 400, plainText, true},
		{"no host", "GET " + path + " HTTP/1.1\r\n\r\n", 400, plainText, true},
		{"NUL in a header", get + "Cart-Token: a\x00b\r\n\r\n", 400, plainText, true},
		{"space before a colon", get + "Content-Length : 3\r\n\r\n", 400, plainText, true},
		{"header of 32 KiB", get + "X-Long: " + strings.Repeat("x", 32<<10) + "\r\n\r\n", 431, plainText, true},
		{"header of 64 KiB", get + "X-Long: " + strings.Repeat("x", 64<<10) + "\r\n\r\n", 431, plainText, true},
		{"two lengths", post + "Content-Length: 4\r\nContent-Length: 11\r\n\r\n" + `{"sku":"A"}`, 400, plainText, true},
		{"unsupported transfer encoding", post + "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n", 501, plainText, true},
		// Transfer-Encoding overrides Content-Length. [RFC 9112, 6.3]
		{"length and chunks", post + "Content-Length: 11\r\n" + chunked + "\r\n5\r\n{\"sku\r\n0\r\n\r\n", 400, "malformed-request", true},
		{"truncated body", post + "Content-Length: 100\r\n\r\n" + `{"sku":"A"}`, 400, "malformed-request", false},
		{"truncated chunks", post + chunked + "\r\nb\r\n{\"sku\":\"A\"}\r\n", 400, "malformed-request", true},
		{"invalid chunk size", post + chunked + "\r\nzz\r\n", 400, "malformed-request", true},
		{"endless chunks", post + chunked + "\r\n" + strings.Repeat(chunk, 1024), 413, "body-too-large", true},
		{"65 KiB announced", post + "Content-Length: 66560\r\nExpect: 100-continue\r\n\r\n", 413, "body-too-large", true},
		{"unknown method", "BREW " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n", 405, "method-not-allowed", false},
		{"traversal", "GET /v1/carts/../../readyz HTTP/1.1\r\nHost: localhost\r\n\r\n", 404, "not-found", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			conn, err := net.Dial("tcp", strings.TrimPrefix(p.API, "http://"))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if err := conn.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
				t.Fatal(err)
			}
			_, _ = io.WriteString(conn, test.text) // the server may close the connection before reading everything
			_ = conn.(*net.TCPConn).CloseWrite()
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			if err != nil && !errors.Is(err, syscall.ECONNRESET) { // closing with unread request data resets the connection
				t.Fatal(err)
			}
			problem := response.Header.Get("Content-Type")
			if problem == "application/problem+json" {
				_, problem, _ = strings.Cut(string(body), `"type":"/problems/`)
				problem, _, _ = strings.Cut(problem, `"`)
			}
			if response.StatusCode != test.status || problem != test.problem || response.Close != test.closes {
				t.Errorf("got %d %s (closes: %t), want %d %s (closes: %t): %s",
					response.StatusCode, problem, response.Close, test.status, test.problem, test.closes, body)
			}
			if after := p.Must("GET", path, ""); after.Status != http.StatusOK || after.Header.Get("ETag") != before {
				t.Errorf("the cart changed: %d %s", after.Status, after.Body)
			}
		})
	}
}

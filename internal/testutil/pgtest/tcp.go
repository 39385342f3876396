package pgtest

import (
	"crypto/rand"
	"fmt"
	"runtime"
	"testing"
)

// StartOnTCP is like [Start], but the server also listens on a loopback address of its own, which url names. It skips the test
// outside Linux, because other systems have only one such address.
func StartOnTCP(tb testing.TB, settings ...string) (s *Server, url string) {
	tb.Helper()
	if runtime.GOOS != "linux" {
		tb.Skip("needs Linux's loopback addresses")
	}

	var b [3]byte
	_, _ = rand.Read(b[:]) // never fails
	address := fmt.Sprintf("127.%d.%d.%d", 128+b[0]%127, b[1], b[2])
	s = StartWith(tb, Options{Address: address, Settings: settings})
	return s, fmt.Sprintf("postgres://cartd@%s:%d/postgres?sslmode=disable", address, Port)
}

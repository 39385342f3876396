package harness

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
)

// The ports of FreeAddress are below the ephemeral range, so that no outgoing connection takes one while its node restarts.
const (
	firstPort  = 10_000
	blockSize  = 500
	portBlocks = 32
)

// ports is the block of ports that this process hands out. It listens on the block's first port until it exits, which keeps
// the tests of other packages out of the block.
var ports struct {
	sync.Mutex
	claims []net.Listener
	next   int // 0 or the start of another block if a new block is needed
}

// FreeAddress returns a loopback address that a process can listen on, also after a restart. No address is returned twice.
func FreeAddress(t testing.TB) string {
	t.Helper()
	ports.Lock()
	defer ports.Unlock()
	for range 1000 {
		claiming := ports.next%blockSize == 0
		port := ports.next
		if claiming {
			port = firstPort + blockSize*rand.IntN(portBlocks)
		} else {
			ports.next++
		}
		address := fmt.Sprintf("127.0.0.1:%d", port)
		l, err := net.Listen("tcp", address)
		switch {
		case err != nil:
		case claiming:
			ports.claims, ports.next = append(ports.claims, l), port+1
		default:
			NoError(t, l.Close())
			return address
		}
	}
	t.Fatal("cannot find a free port")
	return ""
}

package gossip

import (
	"crypto/tls"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
)

func TestOnlyATimedOutHandshakeHintsAtTheMTU(t *testing.T) {
	for _, timesOut := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer near.Close()
			if !timesOut {
				_ = far.Close()
			}
			_, err := new(credentials).handshake(t.Context(), tls.Server(near, new(tls.Config)))

			var log strings.Builder
			newRejections(slog.New(slog.NewTextHandler(&log, nil))).add(linkSilent, "peer", err)
			if strings.Contains(log.String(), "MTU") != timesOut {
				t.Errorf("got %s", &log)
			}
		})
	}
}

package gossip

import (
	"crypto/tls"
	"log/slog"
	"maps"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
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

func TestRestartIsNoRejectedTraffic(t *testing.T) {
	// Either process may have the smaller start id, and so be the one that dials.
	for range 4 {
		withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
			a, b, killed := w.established(1, nil), w.established(2, nil, 1), w.established(3, nil, 1)
			expect(t, "error", killed.Close(), nil)
			again := w.established(3, nil, 1)
			synctest.Sleep(3 * restartGrace)

			expect(t, "linked", linked(a, b, again), true)
			for _, n := range []testNode{a, b, again} {
				counts, _ := n.links.rejections.snapshot()
				maps.DeleteFunc(counts, func(_ string, count uint64) bool { return count == 0 })
				expect(t, "rejections", counts, map[string]uint64{})
			}
		})
	}
}

func TestOtherProcessIsCountedIfItLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRejections(testLogger(t))
		for range restartGrace / time.Second {
			expect(t, "lasts", r.outlastsRestart(1), false)
			synctest.Sleep(time.Second)
		}

		synctest.Sleep(time.Second)
		expect(t, "lasts", r.outlastsRestart(1), true)
		expect(t, "lasts for another peer", r.outlastsRestart(2), false)
	})
}

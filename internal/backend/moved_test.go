package backend

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestRequestsFollowTheShopsName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		oldServer, newServer := newShop(t, respond("{}")), newShop(t, respond("{}"))
		var named atomic.Pointer[fakeShop]
		options := oldServer.options()
		options.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			return named.Load().options().Dial(ctx, network, address)
		}
		e := newEndpoint("quote", options, 1)
		defer e.client.CloseIdleConnections()
		call := func() {
			if _, err := e.post(t.Context(), e.client, nil); err != nil {
				t.Fatal(err)
			}
		}

		named.Store(oldServer)
		call()
		named.Store(newServer)
		for range 12 { // for two minutes, and too often for the connection to time out
			synctest.Sleep(10 * time.Second)
			call()
		}
		before := newServer.count()
		call()
		newServer.wantRequests(before + 1)
	})
}

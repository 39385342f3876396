//go:build release

// Package patroni checks that sales and payments survive the failovers of a real Patroni cluster in synchronous mode.
//
// The failover test starts etcd, two Patroni members in strict synchronous mode and three nodes, all on loopback. Shoppers
// open two competing checkouts for each cart and pay for both, while these faults occur in turn:
//
//  1. A switchover.
//  2. The primary and its Patroni are killed, and rejoin after the failover.
//  3. Replication stalls for five times --database-lag, and then the primary is killed.
//
// The test fails if a sale that a response or a checkout.completed webhook reported is lost, if a unit is sold twice, if
// an opened checkout returns 404, or if sales do not resume after a fault. It then keeps the logs and prints their
// directory.
package patroni

import (
	"testing"

	"cartd/test/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

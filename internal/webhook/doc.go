// Package webhook sends the events of the ledger's outbox to the shop, signed as Standard Webhooks
// (https://www.standardwebhooks.com) prescribes.
//
// A [Sender] runs on each node. It leases events that are due, posts them side by side, and tells the outbox what became of each.
// It holds neither a lock nor a connection of the ledger while it waits for the receiver. The lease of a node that died runs out,
// and another one sends the event under the same id: at least once, in no order.
package webhook

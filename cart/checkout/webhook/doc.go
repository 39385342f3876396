// Package webhook delivers the events in the ledger's outbox to the shop, signed according to Standard Webhooks
// (https://www.standardwebhooks.com).
//
// A [Sender] runs on each node. It leases due events, posts them concurrently, and records each outcome in the outbox.
// It holds no ledger lock or connection while it waits for the receiver. If a node dies, its leases expire and another
// node sends the events with the same ids. Delivery is therefore at least once, and unordered.
package webhook

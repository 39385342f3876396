// Package fakecart is an in-memory cart server with planted faults, for testing the load tools. A test knows which faults it
// planted, and so knows which numbers a tool must report.
//
// The zero [Server] is a correct server. It checks cart tokens and contexts, executes each idempotency key once and streams
// events. A test can make it misbehave in four ways:
//
//   - [Fault] delays, drops or rejects a request.
//   - [Damage] corrupts one acknowledged write.
//   - The hooks of [Server] replace responses or edit a [Cart] directly.
//   - [Regions] adds replication lag, partitions and lost changes between regions.
//
// [Server.Start] serves on loopback ports. [Server.InMemory] and [NewRegions] use in-memory connections, which work inside a
// testing/synctest bubble.
package fakecart

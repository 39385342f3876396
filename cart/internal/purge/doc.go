// Package purge is the job that deletes carts which expired long ago, and scrubs the remnants of erased carts from the store.
// It sees the carts in memory only through [Carts].
//
// A wrong clock could make a purge delete all carts, so the job trusts no single clock, and delays unusually large purges.
//
// Its timers count uptime on the monotonic clock, and are kept in the store so that restarts do not postpone the purge
// forever. A new process continues from the stored count. It cannot distinguish downtime from a clock that jumped while
// no process ran, so it records that interval as the timer's gap. When the timer ends, the purge subtracts the gap from
// the current time. A cart is thus deleted only by a time that some process has watched for the timer's whole duration.
//
// Nodes that share a store each run their own timers and overwrite the stored ones. Any node's timers are valid for a
// new node.
package purge

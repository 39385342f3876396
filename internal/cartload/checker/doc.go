// Package checker runs clients against the nodes of one or more regions, records a history of their operations, and
// then audits the carts for writes that were lost, undone or applied twice.
//
// # Operations
//
// [Start] creates the carts and starts the clients, which run until [Run.Stop]. Clients share the carts, and each runs
// one operation at a time. It may add to a grow-only line (SHARED-…), add a new line (ONCE-…), remove a ONCE- line that
// it has seen, set or remove the line that only it writes (OWN-…), send a batch, or read. One cart in six belongs to a
// single client, which occasionally clears it.
//
// If the nodes are in several regions, the clients are spread over them. As with a global load balancer ([Balancer]), a
// client fails over to other regions only while its own has no ready node. Those regions may not yet have the writes
// that it has seen.
//
// Every write has an Idempotency-Key, and every request carries the Cart-Context of the client's last response. A
// failed request is retried at another node with the same key until its outcome is known. Some writes are deliberately
// left with an unknown outcome. If nodes respond with context-unavailable for one sixth of [Options.Patience], the
// client drops its context and reads the cart again. A removal that finds no line counts as not applied.
//
// Requests go through [cartd/internal/cartload/cartclient], which stops net/http from resending a request on a broken
// connection. Neither the history nor [Options.Observe] would see such an attempt.
//
// # Convergence lag
//
// With [Options.Follow], the checker follows the event streams of some carts (GET …/events). It reads each stream in a
// different region from the writers, or at any node if there is one region. Clients add marker lines (MARK-…) to these
// carts and never touch them again, so an event includes such a write if and only if it has the line. The lag ends at
// the first such event. A broken stream resumes at another node.
//
// # Checks
//
// Each response is checked against the session guarantees: it must include the client's own writes and everything that
// the client has seen. A grow-only line never shrinks. A ONCE- line disappears only after a removal was requested, and
// never reappears. Assignments to an OWN- line increase, so no client may see a smaller value after a larger one, and
// the owner sees only its own value.
//
// [Run.Audit] checks the final state on all nodes. An acknowledged write must be present. Each write with an unknown
// outcome may be present or absent, independently of the others, unless a client has seen it: readers see only durable
// states. If several explanations fit, the verdict counts the one with the fewest writes. Writes covered by
// [Run.AtRisk] are treated as having an unknown outcome, unless a client saw them outside the risk window.
//
// A node that does not respond by the end of the audit fails it, and is listed in [Verdict.Unreachable]. The other nodes
// are still compared with each other and with the history.
package checker

// Package ucp serves the cart and catalog capabilities of the Universal Commerce Protocol to shopping agents.
//
// Package api turns each REST request or MCP tool call into a [Call], passes it through its guards, forwards it to the cart's
// owner, and runs it there with [Service.Do].
//
// An update sends all lines and no version. Taken literally, it would undo what the person has changed since the agent's last
// read. The cart therefore stores the agent's view: the lines and the version vector of the last response. An update changes only
// the lines that differ from the view, and only the units that the view includes.
//
// Package handoff describes how the person takes over the cart.
package ucp

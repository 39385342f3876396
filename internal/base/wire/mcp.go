package wire

// StatelessMCP is the first version whose nodes serve MCP 2026-07-28.
const StatelessMCP = 8

package ucp

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"cartd/internal/base/wire"
)

// statelessVersion is the version of MCP that has no initialize. Each request names the version in its _meta instead, and repeats
// parts of its body in headers.
const statelessVersion = "2026-07-28"

// mcpVersions lists all supported versions of MCP, newest first.
var mcpVersions = append([]string{statelessVersion}, handshakeVersions...)

// The error codes that the stateless version adds.
const (
	rpcHeaderMismatch     = -32020
	rpcUnsupportedVersion = -32022
)

const (
	versionHeader = "Mcp-Protocol-Version"
	methodHeader  = "Mcp-Method"
	nameHeader    = "Mcp-Name"
)

// cacheMillis is how long a client may cache the tools and the capabilities, which change only when a node restarts.
const cacheMillis = 300_000

// statelessParams is the part of a request's parameters that the stateless version checks.
type statelessParams struct {
	Name string `json:"name"`
	Meta struct {
		Version      string `json:"io.modelcontextprotocol/protocolVersion"`
		Capabilities object `json:"io.modelcontextprotocol/clientCapabilities"`
	} `json:"_meta"`
}

func (q *rpcRequest) statelessParams() statelessParams {
	var p statelessParams
	_ = json.Unmarshal(q.Params, &p) // a field of the wrong type counts as missing
	return p
}

// isStateless reports whether q follows the stateless version, or a later one.
func (q *rpcRequest) isStateless() bool {
	version := q.statelessParams().Meta.Version
	switch {
	case version != "" && !slices.Contains(handshakeVersions, version):
		return true
	case q.Method == "initialize":
		return false
	}
	return q.Method == "server/discover" || q.header.Get(versionHeader) == statelessVersion
}

// serveStateless is [Service.ServeMCP] for a stateless request.
func (s *Service) serveStateless(release string, q *rpcRequest, run Runner) (status int, response []byte) {
	// The client's next request may reach a node of 0.11.0, whose response it would reject. This error makes it call initialize.
	if q.Method == "server/discover" && !s.carts.AllKnow(wire.StatelessMCP) {
		return http.StatusOK, unknownMethod.response(q.ID)
	}
	if rejection := q.checkStateless(); rejection != nil {
		return http.StatusBadRequest, rejection.response(q.ID)
	}

	var result object
	switch q.Method {
	case "server/discover":
		result = cacheable(object{"supportedVersions": mcpVersions, "capabilities": serverCapabilities})
	case "tools/list":
		result = cacheable(s.listTools())
	case "tools/call":
		var failure *Failure
		result, failure = s.callTool(release, q.Params, run)
		if failure != nil {
			return failure.RPC(q.ID)
		}
	default:
		return http.StatusNotFound, unknownMethod.response(q.ID)
	}

	result["resultType"] = "complete"
	result["_meta"] = object{"io.modelcontextprotocol/serverInfo": serverInfo}
	return http.StatusOK, rpcResult(q.ID, result)
}

func cacheable(result object) object {
	result["ttlMs"] = cacheMillis
	result["cacheScope"] = "public"
	return result
}

// checkStateless returns an error unless q has the required _meta, and headers that match its body. A gateway may have applied
// its rules to those headers.
func (q *rpcRequest) checkStateless() *rpcError {
	p := q.statelessParams()
	switch {
	case p.Meta.Version == "":
		return missingMeta("protocolVersion")
	case q.headerValue(versionHeader) != p.Meta.Version:
		return headerMismatch(versionHeader, "protocol version")
	case p.Meta.Version != statelessVersion:
		return &rpcError{
			Code: rpcUnsupportedVersion, Message: "This version of MCP is not supported. Use " + statelessVersion + ", or call initialize.",
			Data: object{"supported": mcpVersions, "requested": p.Meta.Version},
		}
	case p.Meta.Capabilities == nil:
		return missingMeta("clientCapabilities")
	case q.headerValue(methodHeader) != q.Method:
		return headerMismatch(methodHeader, "method")
	case q.Method == "tools/call" && decodeHeader(q.headerValue(nameHeader)) != p.Name:
		return headerMismatch(nameHeader, "tool")
	}
	return nil
}

// headerValue joins the values of a header, so that a repeated header matches nothing.
func (q *rpcRequest) headerValue(name string) string { return strings.Join(q.header.Values(name), ",") }

// decodeHeader decodes a value of the form =?base64?...?=, and returns any other as it is.
func decodeHeader(value string) string {
	encoded, hasPrefix := strings.CutPrefix(value, "=?base64?")
	encoded, hasSuffix := strings.CutSuffix(encoded, "?=")
	decoded, err := base64.StdEncoding.DecodeString(encoded)
	if !hasPrefix || !hasSuffix || err != nil {
		return value
	}
	return string(decoded)
}

func missingMeta(field string) *rpcError {
	return errorOf(rpcInvalidParams, invalidRequest("The request lacks io.modelcontextprotocol/"+field+". Add it to params._meta."))
}

func headerMismatch(header, subject string) *rpcError {
	return errorOf(rpcHeaderMismatch, invalidRequest("The header "+header+" is missing or wrong. Send it once, with the body's "+subject+"."))
}

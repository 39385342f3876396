package ucp

import (
	"encoding/json"
	"net/http"
	"slices"
)

// mcpVersions lists the supported versions of MCP, newest last.
var mcpVersions = []string{"2025-03-26", "2025-06-18", "2025-11-25"}

// The error codes of JSON-RPC, and those that UCP adds.
const (
	rpcParseError     = -32700
	rpcInvalidRequest = -32600
	rpcUnknownMethod  = -32601
	rpcInvalidParams  = -32602
	rpcInternalError  = -32603
	rpcProtocolError  = -32000
	rpcDiscoveryError = -32001
)

// rpcRequest is a JSON-RPC message. A notification has no ID, and a client's response has no method.
type rpcRequest struct {
	Version string          `json:"jsonrpc"`
	ID      json.RawMessage `json:"id"`
	Method  string          `json:"method"`
	Params  json.RawMessage `json:"params"`
}

// Runner runs a call as if it had come over REST, and returns the response. From status 400 on, its body is a [Failure].
type Runner func(*Call) (status int, body []byte)

// ServeMCP handles one message of MCP's streamable HTTP transport, and returns the status and the body of the response. It keeps
// no session. The official Go SDK does not fit, because it rejects clients that skip initialize or accept only JSON.
func (s *Service) ServeMCP(release string, body []byte, run Runner) (status int, response []byte) {
	var q rpcRequest
	switch err := json.Unmarshal(body, &q); {
	case !json.Valid(body):
		return rpcError(nil, http.StatusBadRequest, rpcParseError, invalidRequest("The body is not JSON."))
	case err != nil || q.Version != "2.0":
		return rpcError(nil, http.StatusBadRequest, rpcInvalidRequest, invalidRequest("The body must be one message of JSON-RPC 2.0."))
	case q.ID == nil || q.Method == "":
		return http.StatusAccepted, nil
	}
	var result any
	switch q.Method {
	case "initialize":
		result = initialize(q.Params)
	case "ping":
		result = object{}
	case "tools/list":
		var tools []object
		for _, o := range s.Operations() {
			tools = append(tools, o.definition())
		}
		result = object{"tools": tools}
	case "tools/call":
		content, failure := s.callTool(release, q.Params, run)
		if failure != nil {
			return failure.RPC(q.ID)
		}
		result = object{"structuredContent": json.RawMessage(content), "content": []object{{"type": "text", "text": string(content)}}}
	default:
		return rpcError(q.ID, http.StatusOK, rpcUnknownMethod, invalidRequest("The method is not supported."))
	}
	return http.StatusOK, encode(object{"jsonrpc": "2.0", "id": q.ID, "result": result})
}

func initialize(params json.RawMessage) object {
	var p struct {
		Version string `json:"protocolVersion"`
	}
	if json.Unmarshal(params, &p) != nil || !slices.Contains(mcpVersions, p.Version) {
		p.Version = mcpVersions[len(mcpVersions)-1]
	}
	return object{"protocolVersion": p.Version, "capabilities": object{"tools": object{}}, "serverInfo": object{"name": "cartd", "version": "1"}}
}

func (s *Service) callTool(release string, params json.RawMessage, run Runner) ([]byte, *Failure) {
	var p struct {
		Name      string `json:"name"`
		Arguments struct {
			Meta struct {
				Agent struct {
					Profile string `json:"profile"`
				} `json:"ucp-agent"`
				IdempotencyKey string `json:"idempotency-key"`
			} `json:"meta"`
			ID      string          `json:"id"`
			Cart    json.RawMessage `json:"cart"`
			Catalog json.RawMessage `json:"catalog"`
		} `json:"arguments"`
	}
	if json.Unmarshal(params, &p) != nil {
		return nil, invalidRequest("The parameters do not match the tool's input schema.")
	}
	offered := s.Operations()
	i := slices.IndexFunc(offered, func(o *Operation) bool { return o.tool == p.Name })
	if i < 0 {
		return nil, invalidRequest("The shop has no such tool; see tools/list.")
	}
	o, arguments := offered[i], p.Arguments
	call := &Call{Release: release, Operation: o, ID: arguments.ID, IdempotencyKey: arguments.Meta.IdempotencyKey}
	call.Body = map[string][]byte{"cart": arguments.Cart, "catalog": arguments.Catalog}[o.argument]
	switch failure := call.Check(arguments.Meta.Agent.Profile); {
	case failure != nil:
		return nil, failure
	case o.takesID() && call.ID == "":
		return nil, invalidRequest("The argument id is required.")
	case o.argument != "" && call.Body == nil:
		return nil, invalidRequest("The argument " + o.argument + " is required.")
	}

	status, body := run(call)
	if status >= http.StatusBadRequest {
		failure := &Failure{Status: status}
		_ = json.Unmarshal(body, failure) // the status says enough without a code
		return nil, failure
	}
	return body, nil
}

// RPC returns the status and the body of the JSON-RPC response for f. id is nil if the request was not read.
func (f *Failure) RPC(id json.RawMessage) (status int, body []byte) {
	switch {
	case f.Code == codeInvalidProfile:
		return rpcError(id, f.Status, rpcDiscoveryError, f)
	case f.Code == codeInvalidRequest && id != nil, f.Code == codeTooLarge:
		return rpcError(id, http.StatusOK, rpcInvalidParams, f)
	case f.Status == http.StatusInternalServerError:
		return rpcError(id, f.Status, rpcInternalError, f)
	}
	return rpcError(id, f.Status, rpcProtocolError, f)
}

func rpcError(id json.RawMessage, status, code int, f *Failure) (int, []byte) {
	return status, encode(object{"jsonrpc": "2.0", "id": id, "error": object{"code": code, "message": f.Content, "data": f}})
}

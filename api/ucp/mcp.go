package ucp

import (
	"encoding/json"
	"net/http"
	"slices"
)

// handshakeVersions lists the supported versions of MCP that a client selects with initialize, newest first. Version 2025-03-26
// is missing because it requires batches, in which many calls would count as one against the limit of an address.
var handshakeVersions = []string{"2025-11-25", "2025-06-18"}

var (
	serverInfo         = object{"name": "cartd", "version": "1"}
	serverCapabilities = object{"tools": object{}}
)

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

	header http.Header // of the HTTP request
}

// rpcError is the member error of a JSON-RPC response.
type rpcError struct {
	Code    int    `json:"code"`
	Data    any    `json:"data"`
	Message string `json:"message"`
}

var unknownMethod = errorOf(rpcUnknownMethod, invalidRequest("The method is not supported."))

// Runner runs a call as if it had come over REST, and returns the response. From status 400 on, its body is a [Failure].
type Runner func(*Call) (status int, body []byte)

// ServeMCP handles one message of MCP's streamable HTTP transport, and returns the status and the body of the response. It keeps
// no session. The official Go SDK does not fit, because it rejects clients that skip initialize or accept only JSON.
func (s *Service) ServeMCP(release string, header http.Header, body []byte, run Runner) (status int, response []byte) {
	q := &rpcRequest{header: header}
	switch err := json.Unmarshal(body, q); {
	case !json.Valid(body):
		return http.StatusBadRequest, errorOf(rpcParseError, invalidRequest("The body is not JSON.")).response(nil)
	case err != nil || q.Version != "2.0":
		return http.StatusBadRequest, errorOf(rpcInvalidRequest, invalidRequest("The body must be one message of JSON-RPC 2.0.")).response(nil)
	case q.ID == nil || q.Method == "":
		return http.StatusAccepted, nil
	case q.isStateless():
		return s.serveStateless(release, q, run)
	}

	var result object
	switch q.Method {
	case "initialize":
		result = initialize(q.Params)
	case "ping":
		result = object{}
	case "tools/list":
		result = s.listTools()
	case "tools/call":
		var failure *Failure
		result, failure = s.callTool(release, q.Params, run)
		if failure != nil {
			return failure.RPC(q.ID)
		}
	default:
		return http.StatusOK, unknownMethod.response(q.ID)
	}
	return http.StatusOK, rpcResult(q.ID, result)
}

func initialize(params json.RawMessage) object {
	var p struct {
		Version string `json:"protocolVersion"`
	}
	if json.Unmarshal(params, &p) != nil || !slices.Contains(handshakeVersions, p.Version) {
		p.Version = handshakeVersions[0]
	}
	return object{"protocolVersion": p.Version, "capabilities": serverCapabilities, "serverInfo": serverInfo}
}

func (s *Service) listTools() object {
	var tools []object
	for _, o := range s.Operations() {
		tools = append(tools, o.definition())
	}
	return object{"tools": tools}
}

func (s *Service) callTool(release string, params json.RawMessage, run Runner) (object, *Failure) {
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
	return object{"structuredContent": json.RawMessage(body), "content": []object{{"type": "text", "text": string(body)}}}, nil
}

// RPC returns the status and the body of the JSON-RPC response for f. id is nil if the request was not read.
func (f *Failure) RPC(id json.RawMessage) (status int, body []byte) {
	switch {
	case f.Code == codeInvalidProfile:
		return f.Status, errorOf(rpcDiscoveryError, f).response(id)
	case f.Code == codeInvalidRequest && id != nil, f.Code == codeTooLarge:
		return http.StatusOK, errorOf(rpcInvalidParams, f).response(id)
	case f.Status == http.StatusInternalServerError:
		return f.Status, errorOf(rpcInternalError, f).response(id)
	}
	return f.Status, errorOf(rpcProtocolError, f).response(id)
}

func errorOf(code int, f *Failure) *rpcError {
	return &rpcError{Code: code, Data: f, Message: f.Content}
}

// response omits an unknown id. JSON-RPC asks for null, which MCP's schema does not allow.
func (e *rpcError) response(id json.RawMessage) []byte {
	message := object{"jsonrpc": "2.0", "error": e}
	if id != nil && string(id) != "null" {
		message["id"] = id
	}
	return encode(message)
}

func rpcResult(id json.RawMessage, result object) []byte {
	return encode(object{"jsonrpc": "2.0", "id": id, "result": result})
}

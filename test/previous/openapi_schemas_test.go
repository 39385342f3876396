//go:build release

package previous

import (
	"encoding/json"
	"maps"
	"path"
	"testing"

	"go.yaml.in/yaml/v3"

	"cartd/test/internal/harness"
)

type object = map[string]any

// exposeSchemas rewrites an OpenAPI document so that oasdiff also compares the schemas of response headers, event streams
// and webhooks. It presents each as an ordinary body.
func exposeSchemas(t *testing.T, text string) string {
	t.Helper()
	var doc object
	harness.NoError(t, yaml.Unmarshal([]byte(text), &doc))
	paths := child(doc, "paths")
	for route := range paths {
		for method := range child(paths, route) {
			exposeResponses(doc, child(paths, route, method, "responses"))
		}
	}
	exposeResponses(doc, child(doc, "components", "responses"))
	for name := range child(doc, "x-webhooks") {
		paths["/x-webhooks/"+name] = object{"post": reverse(child(doc, "x-webhooks", name, "post"))}
	}
	rewritten, err := json.Marshal(doc)
	harness.NoError(t, err)
	return string(rewritten)
}

// exposeResponses gives each response a body with its headers, and each event stream the schema of its events.
func exposeResponses(doc, responses object) {
	for status := range responses {
		response := child(responses, status)
		if response["$ref"] != nil {
			continue
		}
		if stream := child(response, "content", "text/event-stream"); stream != nil {
			stream["schema"] = stream["x-itemSchema"]
		}
		headers := make(object)
		for name := range child(response, "headers") {
			header := child(response, "headers", name)
			if ref, ok := header["$ref"].(string); ok {
				header = child(doc, "components", "headers", path.Base(ref))
			}
			headers[name] = header["schema"]
		}
		content := object{"message/headers": object{"schema": object{"type": "object", "properties": headers}}}
		maps.Copy(content, child(response, "content"))
		response["content"] = content
	}
}

// reverse swaps a webhook's request and response, because the shop reads the request and writes the response.
func reverse(webhook object) object {
	sent := object{"description": "cartd's request", "content": child(webhook, "requestBody", "content")}
	operation := object{"responses": object{"200": sent}}
	if content := child(webhook, "responses", "200", "content"); content != nil {
		operation["requestBody"] = object{"content": content}
	}
	return operation
}

// child returns the object that keys lead to, or nil if there is none.
func child(o object, keys ...string) object {
	for _, key := range keys {
		o, _ = o[key].(object)
	}
	return o
}

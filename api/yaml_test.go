package api

import (
	"bytes"
	"io"
	"net/http"
	"sync"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
)

// The tests fetch /openapi.yaml many times. Validating a response parses its body, which takes far longer than the request,
// so the result for the expected body is kept.
func init() {
	parsed := sync.OnceValues(func() (any, error) { return openapi3filter.YamlBodyDecoder(bytes.NewReader(document), nil, nil, nil) })
	openapi3filter.RegisterBodyDecoder("application/yaml", func(r io.Reader, h http.Header, s *openapi3.SchemaRef, e openapi3filter.EncodingFn) (any, error) {
		body, err := io.ReadAll(r)
		switch {
		case err != nil:
			return nil, err
		case bytes.Equal(body, document):
			return parsed()
		}
		return openapi3filter.YamlBodyDecoder(bytes.NewReader(body), h, s, e)
	})
}

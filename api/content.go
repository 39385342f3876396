package api

import (
	"bytes"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// maxBody bounds the body of a request, in bytes.
const maxBody = 64 << 10

// parse prepares to read the body of a request, which has come: await is in front. An empty one is of no type.
func parse(r *http.Request) (*parser, error) {
	kind, _, err := single(r, "Content-Type")
	if err != nil {
		return nil, err
	}
	encoding, _, err := single(r, "Content-Encoding")
	if err != nil {
		return nil, err
	}
	a, _ := r.Body.(*arrival)
	switch {
	case r.ContentLength == 0, a != nil && a.Len() == 0 && a.err == nil:
		return &parser{}, nil
	case kind != contentType[0] && !isJSON(kind, r.Method):
		return nil, &problem{kind: unsupportedMediaType, detail: "the Content-Type has to be application/json"}
	case encoding != "" && encoding != "identity":
		return nil, &problem{kind: unsupportedMediaType, detail: "the body must not be encoded"}
	case a == nil || a.Len() > maxBody:
		return nil, &problem{
			kind:   bodyTooLarge,
			detail: "the body may have " + strconv.Itoa(maxBody) + " bytes",
			header: http.Header{"Connection": {"close"}}, // rather than that all of it is read
		}
	case a.err != nil:
		return nil, &problem{kind: malformedRequest, detail: "the body ended early"}
	}
	return &parser{data: bytes.TrimPrefix(a.Bytes(), []byte("\ufeff"))}, nil
}

// isJSON reports whether a media type says that a body is in JSON, and in UTF-8.
func isJSON(mediaType, method string) bool {
	kind, parameters, err := mime.ParseMediaType(mediaType)
	patch := method == http.MethodPatch && kind == "application/merge-patch+json"
	inUTF8 := slices.Contains([]string{"", "utf-8", "utf8", "us-ascii"}, strings.ToLower(parameters["charset"]))
	return err == nil && (kind == contentType[0] || patch) && inUTF8
}

package shop

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// defaultMaxBody is the default of Endpoints.MaxBody. A cart of 10,000 lines is smaller.
const defaultMaxBody = 64 << 20

// Endpoints creates the handlers for cartd's requests to a shop.
//
// A handler responds with 401 unless the request was signed with one of the secrets in the last five minutes. If the
// shop's function returns an error, the handler logs it and responds with 500, without revealing the error.
//
// Set the fields before serving requests.
type Endpoints struct {
	// Logger receives the errors of the shop's functions. If nil, slog.Default() is used.
	Logger *slog.Logger
	// MaxBody is the maximum size of a request body, in bytes. If zero, it is 64 MiB.
	MaxBody int64

	verifiers []*standardwebhooks.Webhook
}

// NewEndpoints returns Endpoints that accept requests signed with secret, which is whsec_ followed by base64. secret
// may also be the whole contents of the nodes' --webhook-secret-file, with comments and a second secret.
func NewEndpoints(secret string) (*Endpoints, error) {
	e := new(Endpoints)
	for line := range strings.Lines(secret) {
		line, _, _ = strings.Cut(line, "#")
		for word := range strings.FieldsSeq(line) {
			encoded, prefixed := strings.CutPrefix(word, "whsec_")
			key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
			if !prefixed || err != nil {
				return nil, errors.New("shop: a secret must be whsec_ followed by base64, as in --webhook-secret-file")
			}
			verifier, err := standardwebhooks.NewWebhookRaw(key)
			if err != nil {
				return nil, fmt.Errorf("shop: %w", err)
			}
			e.verifiers = append(e.verifiers, verifier)
		}
	}
	if len(e.verifiers) == 0 {
		return nil, errors.New("shop: the secret is empty; use the one in --webhook-secret-file")
	}
	return e, nil
}

// A message is the body of a request with a valid signature.
type message struct {
	id   string // the Webhook-Id header
	body []byte
}

// badRequest is an error in a signed request. Its text is sent to cartd.
type badRequest struct{ error }

// decode parses the message into v. It fails if the message has another type than want, which means that one of the
// nodes' URLs names the wrong handler.
func (m message) decode(want string, v any) error {
	var head struct{ Type string }
	if err := json.Unmarshal(m.body, &head); err != nil {
		return badRequest{err}
	}
	if head.Type != want {
		return badRequest{fmt.Errorf("this endpoint handles %s, not %.50q; "+
			"check cartd's --catalog-url, --quote-url, --payment-url and --webhook-url", want, head.Type)}
	}
	if err := json.Unmarshal(m.body, v); err != nil {
		return badRequest{err}
	}
	return nil
}

// handler returns a handler that passes each signed request to serve, and sends the result as JSON. A nil result is
// sent as 204.
func (e *Endpoints) handler(name string, serve func(context.Context, message) (any, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m, ok := e.read(w, r)
		if !ok {
			return
		}
		result, err := serve(r.Context(), m)
		var body []byte
		if err == nil && result != nil {
			body, err = json.Marshal(result)
		}
		if err != nil {
			cmp.Or(e.Logger, slog.Default()).ErrorContext(r.Context(), "cannot handle a request from cartd", "endpoint", name, "error", err)
		}
		switch bad, isBad := errors.AsType[badRequest](err); {
		case isBad:
			http.Error(w, bad.Error(), http.StatusBadRequest)
		case err != nil:
			http.Error(w, "the shop's handler failed; see the shop's log", http.StatusInternalServerError)
		case result == nil:
			w.WriteHeader(http.StatusNoContent)
		default:
			w.Header().Set("Content-Type", "application/json")
			w.Write(body)
		}
	})
}

// read returns the request's message. If the request is not a signed POST, it sends an error and returns false.
func (e *Endpoints) read(w http.ResponseWriter, r *http.Request) (message, bool) {
	reject := func(status int, text string) (message, bool) {
		http.Error(w, text, status)
		return message{}, false
	}
	if r.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		return reject(http.StatusMethodNotAllowed, "only POST is allowed")
	}
	if r.Header.Get(standardwebhooks.HeaderWebhookSignature) == "" {
		return reject(http.StatusUnauthorized, "the request is not signed")
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, cmp.Or(e.MaxBody, defaultMaxBody)))
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return reject(http.StatusRequestEntityTooLarge, fmt.Sprintf("the body exceeds %d bytes", tooLarge.Limit))
	} else if err != nil {
		return reject(http.StatusBadRequest, "cannot read the body")
	}
	err = standardwebhooks.ErrEmptySecret // if e did not come from NewEndpoints
	for _, v := range e.verifiers {
		if err = v.Verify(body, r.Header); err == nil {
			return message{id: r.Header.Get(standardwebhooks.HeaderWebhookID), body: body}, true
		}
	}
	if errors.Is(err, standardwebhooks.ErrMessageTooOld) || errors.Is(err, standardwebhooks.ErrMessageTooNew) {
		return reject(http.StatusUnauthorized, "the signature's timestamp is more than five minutes off; check the clocks")
	}
	return reject(http.StatusUnauthorized, "the signature does not match the shop's secret")
}

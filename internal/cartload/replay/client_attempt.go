package replay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"cartd/internal/cartload/cartclient"
)

const contextUnavailable = "503 context-unavailable"

// outcome is the classified result of one attempt.
type outcome struct {
	rejected    *rejection // set if the request failed for good
	retryReason string     // short reason to retry; empty if no retry is needed
	detail      string     // longer explanation of retryReason

	retryAfter      time.Duration // delay from the Retry-After header
	mayHaveHappened bool          // the attempt failed, but the server may have applied it
	context         string
	replayed        bool
}

// settled reports whether the request was acknowledged or rejected.
func (o outcome) settled() bool { return o.retryReason == "" }

// attempt sends the request once and classifies the result. An incomplete response counts as no response.
func (c *client) attempt(ctx context.Context, h *cartHandle, r request, target, echo string, body []byte) outcome {
	resp := c.api.Send(ctx, target, cartclient.Request{
		Method: r.method, Path: r.path, Body: string(body), Token: h.token, Context: echo, Key: r.key, DiscardBody: r.into == nil,
	})
	if resp.Status != 0 {
		c.responses.Add(1)
	}
	malformed := func(problem, detail string) outcome {
		return outcome{rejected: &rejection{kind: r.kind, problem: problem, detail: detail}}
	}
	switch {
	case errors.Is(resp.Err, cartclient.ErrInvalidRequest):
		return malformed("malformed request", resp.Err.Error())
	case resp.Success() && resp.IsHTML():
		return malformed("malformed answer", fmt.Sprintf("status %d with an HTML page", resp.Status))
	case resp.Err != nil && !errors.Is(resp.Err, cartclient.ErrTooLarge):
		return outcome{retryReason: cartclient.ErrorClass(resp.Err), detail: resp.Err.Error(), mayHaveHappened: !resp.DialFailed()}
	case !resp.Success():
		return classifyError(r.kind, resp)
	case resp.Err != nil:
		return malformed("malformed answer", resp.Err.Error())
	case r.into != nil:
		if err := json.Unmarshal(resp.Body, r.into); err != nil {
			return malformed("malformed answer", err.Error())
		}
	}
	return outcome{context: resp.Context(), replayed: resp.Replayed()}
}

// classifyError classifies a response whose status is not 2xx as retryable or final.
func classifyError(kind string, resp cartclient.Response) outcome {
	status := strconv.Itoa(resp.Status)
	name, detail := cartclient.ParseProblem(resp.Header, resp.Body)
	if resp.Status == http.StatusTooManyRequests || resp.Status >= 500 || name == "idempotency-in-progress" {
		return outcome{
			retryReason:     strings.TrimSpace(status + " " + name),
			detail:          detail,
			retryAfter:      resp.RetryAfter(),
			mayHaveHappened: resp.Status != http.StatusTooManyRequests,
		}
	}
	if name == "" {
		name = "status " + status
	}
	return outcome{rejected: &rejection{kind: kind, problem: name, detail: detail}}
}

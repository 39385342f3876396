package replay

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"cartd/internal/cartload/endpoint"
)

const contextUnavailable = "503 context-unavailable"

// outcome is what became of one attempt.
type outcome struct {
	refused *refusal // final
	again   string   // why it is worth another attempt, in few words, or empty
	detail  string   // with again, in more words

	retryAfter      time.Duration // what the server asked for
	mayHaveHappened bool          // with again: the server may have executed it
	context         string
	replayed        bool
}

// settled reports whether the request was acknowledged or refused.
func (o outcome) settled() bool { return o.again == "" }

// attempt sends the request once. An answer that did not arrive whole is none.
func (c *client) attempt(ctx context.Context, h *cartHandle, r request, target, echo string, body []byte) outcome {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	// net/http cannot rewind this body. If it could, it would repeat a request whose connection breaks, and nobody would count that.
	req, err := http.NewRequestWithContext(ctx, r.method, target+r.path, io.NopCloser(bytes.NewReader(body)))
	if err != nil {
		return outcome{refused: &refusal{kind: r.kind, problem: "malformed request", detail: err.Error()}}
	}
	req.ContentLength = int64(len(body))
	maps.Copy(req.Header, c.header)
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	set := func(name, value string) {
		if value != "" {
			req.Header.Set(name, value)
		}
	}
	set("Cart-Token", h.token)
	set("Cart-Context", echo)
	set("Idempotency-Key", r.key)

	resp, err := c.http.Do(req)
	if err != nil {
		return failed(err)
	}
	c.answers.Add(1)
	defer resp.Body.Close()
	if resp.StatusCode < 200 || resp.StatusCode > 299 {
		return judge(r.kind, resp)
	}
	if media, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type")); media == "text/html" { // of something in between
		return outcome{refused: &refusal{kind: r.kind, problem: "malformed answer", detail: resp.Status + " with a page of HTML"}}
	}
	limited := &io.LimitedReader{R: resp.Body, N: maxAnswer + 1}
	var answer []byte
	if r.answer != nil {
		answer, err = io.ReadAll(limited)
	} else {
		_, err = io.Copy(io.Discard, limited) // acknowledged is what arrived whole
	}
	switch {
	case err != nil:
		return failed(err)
	case limited.N == 0:
		return outcome{refused: &refusal{kind: r.kind, problem: "malformed answer", detail: fmt.Sprintf("longer than %d bytes", maxAnswer)}}
	case r.answer != nil:
		if err := json.Unmarshal(answer, r.answer); err != nil {
			return outcome{refused: &refusal{kind: r.kind, problem: "malformed answer", detail: err.Error()}}
		}
	}
	return outcome{
		context:  resp.Header.Get("Cart-Context"),
		replayed: resp.Header.Get("Idempotent-Replayed") == "true",
	}
}

// failed judges an attempt that got no answer, or only a part of one.
func failed(err error) outcome {
	o := outcome{again: endpoint.Unanswered(err), detail: err.Error(), mayHaveHappened: true}
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "dial" {
		o.mayHaveHappened = false
	}
	return o
}

// judge judges an answer that is not 2xx.
func judge(kind string, resp *http.Response) outcome {
	body, err := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	if err != nil {
		return failed(err)
	}
	status := strconv.Itoa(resp.StatusCode)
	name, detail := endpoint.ProblemOf(resp.Header, body)
	if resp.StatusCode == http.StatusTooManyRequests || resp.StatusCode >= 500 || name == "idempotency-in-progress" {
		return outcome{
			again:           strings.TrimSpace(status + " " + name),
			detail:          detail,
			retryAfter:      retryAfter(resp.Header),
			mayHaveHappened: resp.StatusCode != http.StatusTooManyRequests,
		}
	}
	if name == "" {
		name = "status " + status
	}
	return outcome{refused: &refusal{kind: kind, problem: name, detail: detail}}
}

// retryAfter returns how long an answer asks to wait: so many seconds, or until a date. That is by the clock of who says so,
// which need not be right.
func retryAfter(h http.Header) time.Duration {
	value := h.Get("Retry-After")
	seconds, err := strconv.ParseUint(value, 10, 33) // 272 years, as a Duration has
	if err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second
	}
	at, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	now, err := http.ParseTime(h.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return max(0, at.Sub(now))
}

package launch

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"cartd/api/client"
	"cartd/internal/cartload/cartclient"
)

// route is the targets that one caller uses. It moves to the next after a failure.
type route struct {
	client  *cartclient.Client
	targets []string
	current int
}

func (r *route) target() string { return r.targets[r.current%len(r.targets)] }

// refusal is the reason why a request or a shopper got no further.
type refusal struct {
	code, detail    string
	paymentsPending bool // other payments are in the way, so a later try may succeed
}

func (r *refusal) Error() string { return r.code + ": " + r.detail }

var interrupted = &refusal{code: "interrupted", detail: "the launch was stopped"}

// send retries a request until it has a definite response, and decodes a successful one into body, which may be nil.
func (c *crowd) send(ctx context.Context, to *route, request cartclient.Request, body any) (cartContext string, _ *refusal) {
	var response cartclient.Response
	policy := cartclient.Policy{For: c.RetryFor, Delay: func() time.Duration { return cartclient.Jitter(500 * time.Millisecond) }}
	_ = policy.Do(ctx, func(time.Duration) cartclient.Decision { // the last response describes a failure
		response = to.client.Send(ctx, to.target(), request)
		temporary := response.Err != nil || response.Status >= 500 || response.Status == http.StatusTooManyRequests
		if !temporary || ctx.Err() != nil {
			return cartclient.Decision{}
		}
		c.tally.requestFailed(refusalOf(response).code)
		to.current++
		return cartclient.Decision{Retry: true, After: response.RetryAfter()}
	})
	succeeded := response.Err == nil && response.Success()
	switch {
	case !succeeded && ctx.Err() != nil:
		return "", interrupted
	case !succeeded:
		return "", refusalOf(response)
	case body != nil && json.Unmarshal(response.Body, body) != nil:
		return "", &refusal{code: "invalid response", detail: "the body is not the JSON that cartd sends"}
	}
	return response.Context(), nil
}

func refusalOf(response cartclient.Response) *refusal {
	if response.Err != nil {
		return &refusal{code: response.Failure(), detail: response.Err.Error()}
	}
	var p client.Problem
	_ = json.Unmarshal(response.Body, &p) // a proxy's error page has only a status
	if p.Quote != nil {
		if r := firstMessage(p.Quote, isError); r != nil {
			return r
		}
	}
	name, detail := cartclient.ParseProblem(response.Header, response.Body)
	return &refusal{cmp.Or(name, "HTTP "+strconv.Itoa(response.Status)), detail, p.PaymentsPending != nil && *p.PaymentsPending}
}

func firstMessage(q *client.Quote, matches func(client.Message) bool) *refusal {
	for _, m := range q.Messages {
		if matches(m) {
			return &refusal{m.Code, m.Detail, m.PaymentsPending != nil && *m.PaymentsPending}
		}
	}
	return nil
}

func isError(m client.Message) bool { return m.Severity == client.SeverityError }

// saysSoldOut reports whether a shopper leaves because of m. The shop's own errors often just ask for the address.
func saysSoldOut(m client.Message) bool {
	return m.Code == "sales_limit_exceeded" || m.Code == "quantity_unavailable" || m.Code == "not_for_sale"
}

package sampleshop

import (
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"

	"cartd/api/client"
)

// returnField is the field of pay in which a page names itself. A real shop would know the URLs of its own pages.
const returnField = "return_url"

type paymentRequest struct {
	Action     string            `json:"action"`
	CheckoutID string            `json:"checkout_id"`
	Reference  string            `json:"reference"`
	Checkout   client.Checkout   `json:"checkout"`
	Amount     string            `json:"amount"`
	Fields     map[string]string `json:"fields"`
}

type paymentResponse struct {
	State     string `json:"state,omitempty"`
	Reference string `json:"reference,omitempty"`
	URL       string `json:"url,omitempty"`
	OrderID   string `json:"order_id,omitempty"`
	Message   string `json:"message,omitempty"`
}

func (s *Shop) servePayment(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 64<<20))
	if err != nil || s.verifier.Verify(body, r.Header) != nil {
		http.Error(w, "the signature does not match the shop's secret", http.StatusUnauthorized)
		return
	}
	var q paymentRequest
	if err := json.Unmarshal(body, &q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	_ = json.NewEncoder(w).Encode(s.pay(q)) // an error means that the node disconnected
}

// pay implements the payment endpoint.
func (s *Shop) pay(q paymentRequest) paymentResponse {
	switch q.Action {
	case "create":
		return s.createPayment(q).response()
	case "status", "cancel", "refund":
		p, known := s.bank.update(q.Reference, func(p *payment) { p.act(q.Action) })
		if !known {
			return paymentResponse{State: failed, Message: "The test bank no longer knows this payment. Please pay again."}
		}
		return p.response()
	}
	return paymentResponse{}
}

// createPayment puts the bank's page on the site of the shopper's page, which is the only one that the browser is known to reach.
func (s *Shop) createPayment(q paymentRequest) payment {
	p := payment{state: open, amount: q.Amount + " " + q.Checkout.Total.Currency}
	if q.Checkout.Total.Amount == 0 {
		p.state = paid
	}
	if q.Fields[returnField] == "" {
		return s.bank.create(p, s.url)
	}
	page, err := url.Parse(q.Fields[returnField])
	isWeb := err == nil && (page.Scheme == "http" || page.Scheme == "https")
	if !isWeb || page.Host == "" {
		return payment{state: failed, message: "The field " + returnField + " must be the URL of a page of this node."}
	}
	query := page.Query()
	query.Set("cartd_checkout", q.CheckoutID)
	p.back = &url.URL{Path: "/" + strings.TrimLeft(page.Path, "/"), RawQuery: query.Encode()} // "//" would name another host
	return s.bank.create(p, page.Scheme+"://"+page.Host)
}

func (p payment) response() paymentResponse {
	r := paymentResponse{State: p.state, Reference: p.reference}
	switch p.state {
	case open:
		r.URL = p.page
	case paid:
		r.OrderID = p.order
	case failed:
		r.Message = p.message
	}
	return r
}

package shoptest

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"cartd/cart/quote"
	"cartd/cart/rules"
)

// Shop is a [quote.Shop]. Change its fields only while no call is running.
type Shop struct {
	Respond func(quote.Purpose, *rules.View) quote.Response
	During  func(context.Context) error // as in Catalog

	mu    sync.Mutex
	calls []string
}

// Quote implements [quote.Shop].
func (s *Shop) Quote(ctx context.Context, p quote.Purpose, v *rules.View) (quote.Response, error) {
	s.mu.Lock()
	s.calls = append(s.calls, string(p)+" "+Lines(v))
	s.mu.Unlock()
	r := s.Respond(p, v)
	if s.During != nil {
		if err := s.During(ctx); err != nil {
			return quote.Response{}, err
		}
	}
	return r, r.Check(v)
}

// Sample implements [quote.Shop].
func (s *Shop) Sample(ctx context.Context, v *rules.View) (quote.Response, error) {
	return s.Quote(ctx, quote.Display, v)
}

// Calls returns the calls since the last use of Calls, as in "checkout A=1@100; display A=2@100".
func (s *Shop) Calls() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	calls := strings.Join(s.calls, "; ")
	s.calls = nil
	return calls
}

// Lines formats the quantities and prices of a cart, as in "A=1@100 B=2".
func Lines(v *rules.View) string {
	var lines []string
	for _, l := range v.Lines {
		line := fmt.Sprint(l.SKU, "=", l.Quantity)
		if l.HasPrice {
			line += fmt.Sprint("@", l.UnitPrice)
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, " ")
}

// Summary formats the total and the message codes of a quote, as in "null price_missing".
func Summary(q *quote.Quote) string {
	words := []string{"null"}
	if q.Total != nil {
		words[0] = fmt.Sprint(*q.Total)
	}
	for _, m := range q.Messages {
		words = append(words, m.Code)
	}
	return strings.Join(words, " ")
}

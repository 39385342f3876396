package quote

import (
	"context"

	"github.com/cespare/xxhash/v2"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart"
	"cartd/cart/rules"
)

// Quote updates the outdated prices, titles and images of a cart, and returns the resulting state with its quote. If
// nothing differs, it writes nothing. A shop that does not respond is no error: the quote then has no total, and a
// [PricingUnavailable] message.
func (s *Service) Quote(ctx context.Context, id rules.ID, a cart.Access, c *rules.Context) (*rules.State, Quote, error) {
	return s.QuoteLines(ctx, id, a, c, nil)
}

// QuoteLines is like [Service.Quote], but reprices and quotes only the given lines. Nil stands for the whole cart.
func (s *Service) QuoteLines(
	ctx context.Context, id rules.ID, a cart.Access, c *rules.Context, lines []rules.LineID,
) (*rules.State, Quote, error) {
	state, err := s.carts.Read(ctx, id, a, c)
	if err != nil {
		return nil, Quote{}, err
	}
	r := request{service: s, id: id, access: a, lines: lines, prices: s.carts.Prices(), texts: true}
	return r.display(ctx, state)
}

// request is one quote, or one attempt to open a checkout.
type request struct {
	service *Service
	id      rules.ID
	access  cart.Access
	lines   []rules.LineID // the selection
	prices  cart.Prices
	// texts makes a different title or image a reason to update a line. Opening a checkout leaves them alone unless the
	// price changes too, because a back end that never asks for quotes may have set its own.
	texts      bool
	notForSale []rules.LineView // set by display
}

// display reprices the cart, which was read as state, and returns the result with its quote. If r has a selection,
// only those lines are repriced and quoted.
func (r *request) display(ctx context.Context, state *rules.State) (*rules.State, Quote, error) {
	s := r.service
	ctx, span := s.begin(ctx, Display)
	defer span.End()
	view := r.view(state)
	if err := s.gate(); err != nil {
		check := rules.Catalogs{}.Check(view.State(), false)
		return state, s.withoutShop(span, &view, messagesOf(&check)), nil
	}
	check := r.check(ctx, view.State(), nil)
	answered := !check.Unanswered
	var messages []Message
	if len(check.Outdated)+len(check.Retitled) > 0 {
		repriced, lines, err := r.prices.Reprice(ctx, r.id, r.access, &check)
		if err != nil {
			span.SetStatus(codes.Error, "the new prices cannot be written")
			return nil, Quote{}, err
		}
		s.repricedLines.Add(uint64(lines))
		span.SetAttributes(attribute.Int("cartd.repriced_lines", lines))
		// Lines that were added meanwhile keep the price of their add. A checkout verifies it.
		messages = priceChanges(check.Outdated, repriced)
		state = repriced
		view = r.view(state)
		check = r.prices.Check(view.State(), false)
	}
	if view.Selection != nil && len(view.Lines) == 0 {
		return state, Quote{Selection: []rules.LineID{}}, nil
	}
	r.notForSale, messages = check.NotForSale, append(messages, messagesOf(&check)...)
	if !cart.IsCheckout(ctx) { // an opening asks the ledger itself
		messages = append(messages, s.limitWarnings(ctx, &view, &check)...)
	}
	var response Response
	if answered && s.Asks(view.State()) {
		response, answered = r.askForDisplay(ctx, &view)
	}
	if !answered {
		q := s.withoutShop(span, &view, messages)
		q.QuantityRules = check.QuantityRules
		return state, q, nil
	}
	q := assemble(&view, messages, &response)
	if cart.IsCheckout(ctx) {
		q.requireShippingOption(&view)
	}
	q.QuantityRules = check.QuantityRules
	if q.Total != nil {
		q.identify(&view, *q.Total, q.Adjustments)
	}
	return state, q, nil
}

// view returns the view of the selected lines of state.
func (r *request) view(state *rules.State) rules.View {
	v := rules.View{Selection: r.lines}
	v.Read(r.id, state, r.service.carts.Limits())
	return v
}

// check compares state with the catalog. If that needs a call to the shop, as it always does for a checkout, the call
// also covers the selected lines of whole, if not nil.
func (r *request) check(ctx context.Context, state, whole *rules.State) rules.PriceCheck {
	check := r.prices.Check(state, r.texts)
	confirms := cart.IsCheckout(ctx) && r.service.carts.HasLiveCatalog()
	if !confirms && !r.prices.Pending() {
		return check
	}
	if whole != nil && whole != state {
		selected := r.view(whole)
		r.prices.Check(selected.State(), r.texts)
	}
	ctx, cancel := r.service.shopContext(ctx)
	defer cancel()
	r.prices.Fetch(ctx)
	return r.prices.Check(state, r.texts)
}

// askForDisplay returns the shop's response for a cart, from the cache if possible, and false if there is none.
func (r *request) askForDisplay(ctx context.Context, v *rules.View) (Response, bool) {
	s := r.service
	ctx, cancel := s.shopContext(ctx)
	defer cancel()
	version := v.Version() ^ xxhash.Sum64String(selectionKey(v.Selection)) // to the shop, another selection is another cart
	response, shared, err := s.cache.get(ctx, r.id, version, func() (Response, error) {
		response, err := s.shop.Quote(ctx, Display, v)
		response.PrivateMetadata, response.Holds = nil, nil
		return response, err
	})
	if shared && err == nil {
		s.cacheHits.Add(1)
		trace.SpanFromContext(ctx).SetAttributes(attribute.Bool("cartd.cached", true))
	}
	return response, err == nil
}

// begin counts a quote, and starts its span if the request is traced.
func (s *Service) begin(ctx context.Context, p Purpose) (context.Context, trace.Span) {
	s.quotes.Add(1)
	span := trace.SpanFromContext(ctx)
	if !span.IsRecording() {
		return ctx, span
	}
	return span.TracerProvider().Tracer("cartd/quote").Start(ctx, "quote", trace.WithAttributes(attribute.String("cartd.purpose", string(p))))
}

const unavailableDetail = "the shop cannot confirm prices and totals right now; retry later"

func (s *Service) countUnavailable(span trace.Span) {
	s.unavailable.Add(1)
	span.SetStatus(codes.Error, unavailableDetail)
}

// withoutShop returns the quote for a cart whose total the shop has not confirmed.
func (s *Service) withoutShop(span trace.Span, v *rules.View, messages []Message) Quote {
	s.countUnavailable(span)
	messages = append(messages, Message{Code: PricingUnavailable, Severity: Error, Detail: unavailableDetail})
	return Quote{Selection: selectedLines(v), Subtotal: v.Subtotal, Messages: append(messages, emailMessages(v)...)}
}

package api

import (
	"context"
	"net/http"

	"cartd/api/internal/etag"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// createCart creates a guest cart and returns it with its token.
func (s *Server) createCart(w http.ResponseWriter, r *http.Request) {
	c := scratchPool.Get().(*scratch)
	defer c.release()
	p, err := newParser(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	currency, steps := p.newCart(callerOf(w).canSetPrices())
	if err := p.finish(steps, s.service.Limits()); err != nil {
		s.fail(w, r, err)
		return
	}
	want, err := s.durabilityOf(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	ctx, cancel := s.deadline(r)
	defer cancel()
	id, token, result, err := s.service.Create(ctx, callerOf(w).access(), currency, steps, want)
	if err != nil {
		s.fail(w, r, p.layout.withPointers(err))
		return
	}
	c.view.Read(id, result.State, s.service.Limits())
	w.Header().Set("Location", "/v1/carts/"+id.String())
	c.body = appendCart(c.body[:0], &c.view, &token)
	out := c.rendering(s.service)
	out.write(w, r, http.StatusCreated, result.Reached)
}

// getCart returns a cart, or 304 if it matches If-None-Match.
func (s *Server) getCart(w http.ResponseWriter, r *http.Request, cartID string) {
	q, err := s.request(w, r, cartID)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	shown, err := s.service.Render(context.WithoutCancel(r.Context()), q.Cart, q.Access, q.Context, s.render)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	out := shown.(*rendering)
	if etag.Matches(r.Header["If-None-Match"], out.tag[0]) {
		out.writeNotModified(w)
		return
	}
	out.write(w, r, http.StatusOK, store.Reached{})
}

// eraseCart permanently erases a guest cart, or empties a customer cart.
func (s *Server) eraseCart(w http.ResponseWriter, r *http.Request, cartID string) {
	q, err := s.request(w, r, cartID)
	if err == nil {
		err = s.checkCartErasure(r)
	}
	var reached store.Reached
	if err == nil {
		ctx, cancel := s.deadline(r)
		defer cancel()
		reached, err = s.performCartErasure(ctx, w, &q)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	w.Header()["Cart-Durability"] = durabilityHeader(r, reached)
	w.WriteHeader(http.StatusNoContent)
}

// createToken issues a further token for a guest cart.
func (s *Server) createToken(w http.ResponseWriter, r *http.Request) {
	q, err := s.request(w, r, cartIDOf(r))
	if err != nil {
		s.fail(w, r, err)
		return
	}
	ctx, cancel := s.deadline(r)
	defer cancel()
	token, expires, reached, err := s.service.IssueToken(ctx, q.Cart, q.Access, q.Durability)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	w.Header()["Cart-Durability"] = durabilityHeader(r, reached)
	b := appendString([]byte(`{"token":`), token.String())
	b = appendTime(append(b, `,"expires_at":`...), expires.UTC())
	writeJSON(w, r, http.StatusCreated, append(b, '}'))
}

// updateCart updates a cart's note, email, addresses, shipping option or metadata.
func (s *Server) updateCart(w http.ResponseWriter, r *http.Request, cartID string) {
	s.changeByBody(w, r, cartID, func(p *parser) []rules.Step {
		return p.singleStep(p.cartPatch())
	})
}

// addLineItem adds units of a product to a cart.
func (s *Server) addLineItem(w http.ResponseWriter, r *http.Request, cartID string) {
	s.changeByBody(w, r, cartID, func(p *parser) []rules.Step {
		return p.singleStep(p.lineItem(callerOf(w).canSetPrices()))
	})
}

// clearLineItems removes all lines from a cart.
func (s *Server) clearLineItems(w http.ResponseWriter, r *http.Request, cartID string) {
	s.change(w, r, cartID, rules.Step{Command: rules.Clear{}})
}

// updateLineItem updates a line's quantity, price or metadata.
func (s *Server) updateLineItem(w http.ResponseWriter, r *http.Request, cartID, lineItemID string) {
	s.changeByBody(w, r, cartID, func(p *parser) []rules.Step {
		return p.linePatch(lineOf(lineItemID), s.service.Limits().Quantity, callerOf(w).canSetPrices())
	})
}

// removeLineItem removes a line from a cart.
func (s *Server) removeLineItem(w http.ResponseWriter, r *http.Request, cartID, lineItemID string) {
	s.change(w, r, cartID, rules.Step{Command: rules.Remove{Line: lineOf(lineItemID)}})
}

// putDiscountCode adds a discount code to a cart.
func (s *Server) putDiscountCode(w http.ResponseWriter, r *http.Request, cartID, code string) {
	s.change(w, r, cartID, rules.Step{Command: rules.PutCode{Code: code}})
}

// removeDiscountCode removes a discount code from a cart.
func (s *Server) removeDiscountCode(w http.ResponseWriter, r *http.Request, cartID, code string) {
	s.change(w, r, cartID, rules.Step{Command: rules.RemoveCode{Code: code}})
}

// applyOperations applies a batch of operations atomically.
func (s *Server) applyOperations(w http.ResponseWriter, r *http.Request, cartID string) {
	c := scratchPool.Get().(*scratch)
	defer c.release()
	var operations []operation
	result, err := s.executeBody(c, w, r, cartID, func(p *parser) []rules.Step {
		operations = p.operations(callerOf(w).canSetPrices())
		return stepsOf(operations)
	})
	if err != nil {
		s.fail(w, r, err)
		return
	}
	c.body = appendResults(c.body[:0], &c.view, operations, &result)
	out := c.rendering(s.service)
	out.write(w, r, http.StatusOK, result.Reached)
}

// lineOf returns a reference to the line named in a request path. A malformed ID becomes the zero ID, which matches no
// line.
func lineOf(lineItemID string) rules.LineRef {
	id, err := rules.ParseLineID(lineItemID)
	if err != nil {
		id = rules.LineID{}
	}
	return rules.LineRef{ID: id, Required: true}
}

package api

import (
	"context"
	"net/http"

	"cartd/api/internal/etag"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// CreateCart creates a guest cart and returns it with its token.
func (s *Server) CreateCart(w http.ResponseWriter, r *http.Request) {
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

// GetCart returns a cart, or 304 if it matches If-None-Match.
func (s *Server) GetCart(w http.ResponseWriter, r *http.Request, cartID CartID) {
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

// EraseCart permanently erases a guest cart, or empties a customer cart.
func (s *Server) EraseCart(w http.ResponseWriter, r *http.Request, cartID CartID) {
	q, err := s.request(w, r, cartID)
	if err == nil {
		err = s.checkCartErasure(r)
	}
	var reached store.Reached
	if err == nil {
		ctx, cancel := s.deadline(r)
		defer cancel()
		reached, err = s.eraseCart(ctx, w, &q)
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

// UpdateCart updates a cart's note, email, addresses, shipping option or metadata.
func (s *Server) UpdateCart(w http.ResponseWriter, r *http.Request, cartID CartID) {
	s.changeByBody(w, r, cartID, func(p *parser) []rules.Step {
		return p.singleStep(p.cartPatch())
	})
}

// AddLineItem adds units of a product to a cart.
func (s *Server) AddLineItem(w http.ResponseWriter, r *http.Request, cartID CartID) {
	s.changeByBody(w, r, cartID, func(p *parser) []rules.Step {
		return p.singleStep(p.lineItem(callerOf(w).canSetPrices()))
	})
}

// ClearLineItems removes all lines from a cart.
func (s *Server) ClearLineItems(w http.ResponseWriter, r *http.Request, cartID CartID) {
	s.change(w, r, cartID, rules.Step{Command: rules.Clear{}})
}

// UpdateLineItem updates a line's quantity, price or metadata.
func (s *Server) UpdateLineItem(w http.ResponseWriter, r *http.Request, cartID CartID, lineItemID LineItemID) {
	s.changeByBody(w, r, cartID, func(p *parser) []rules.Step {
		return p.linePatch(lineOf(lineItemID), s.service.Limits().Quantity, callerOf(w).canSetPrices())
	})
}

// RemoveLineItem removes a line from a cart.
func (s *Server) RemoveLineItem(w http.ResponseWriter, r *http.Request, cartID CartID, lineItemID LineItemID) {
	s.change(w, r, cartID, rules.Step{Command: rules.Remove{Line: lineOf(lineItemID)}})
}

// PutDiscountCode adds a discount code to a cart.
func (s *Server) PutDiscountCode(w http.ResponseWriter, r *http.Request, cartID CartID, code DiscountCode) {
	s.change(w, r, cartID, rules.Step{Command: rules.PutCode{Code: code}})
}

// RemoveDiscountCode removes a discount code from a cart.
func (s *Server) RemoveDiscountCode(w http.ResponseWriter, r *http.Request, cartID CartID, code DiscountCode) {
	s.change(w, r, cartID, rules.Step{Command: rules.RemoveCode{Code: code}})
}

// ApplyOperations applies a batch of operations atomically.
func (s *Server) ApplyOperations(w http.ResponseWriter, r *http.Request, cartID CartID) {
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
	c.body = appendResults(c.body[:0], &c.view, operations, result.Steps)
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

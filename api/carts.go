package api

import (
	"bytes"
	"context"
	"errors"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"cartd/cart"
)

// maxBody bounds the body of a request, in bytes.
const maxBody = 64 << 10

// CreateCart makes an anonymous cart.
func (s *Server) CreateCart(w http.ResponseWriter, r *http.Request) {
	c := scratches.Get().(*scratch)
	defer c.release()
	p, err := parse(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	trusted := s.trusts(r)
	currency, steps := p.newCart(pricing(trusted))
	if p.end(); p.err != nil {
		s.fail(w, r, p.err)
		return
	}
	want, err := durability(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	ctx, cancel := s.deadline(r)
	defer cancel()
	id, token, result, err := s.service.Create(ctx, cart.Access{Trusted: trusted}, currency, steps, want)
	if err != nil {
		s.fail(w, r, pointInto(err, "/line_items/"))
		return
	}
	c.view.Read(id, result.State, s.service.Limits())
	w.Header().Set("Location", "/v1/carts/"+id.String())
	c.body = appendCart(c.body[:0], &c.view, &token)
	z := c.rendering(s.service)
	z.write(w, http.StatusCreated, result.Reached)
}

// GetCart reads a cart.
func (s *Server) GetCart(w http.ResponseWriter, r *http.Request, cartID CartID) {
	q, err := s.request(r, cartID)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	shown, err := s.service.Render(context.WithoutCancel(r.Context()), q.Cart, q.Access, q.Context, s.render)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	z := shown.(*rendering)
	if matches(r.Header["If-None-Match"], z.version) {
		z.identify(w.Header())
		w.WriteHeader(http.StatusNotModified)
		return
	}
	z.write(w, http.StatusOK, cart.Reached{})
}

// EraseCart deletes a cart for good.
func (s *Server) EraseCart(w http.ResponseWriter, r *http.Request, cartID CartID) {
	q, err := s.request(r, cartID)
	var reached cart.Reached
	if err == nil {
		ctx, cancel := s.deadline(r)
		defer cancel()
		reached, err = s.service.Erase(ctx, q)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	w.Header()["Cart-Durability"] = durabilityHeader(reached)
	w.WriteHeader(http.StatusNoContent)
}

// UpdateCart changes note, e-mail address or metadata.
func (s *Server) UpdateCart(w http.ResponseWriter, r *http.Request, cartID CartID) {
	s.changeByBody(w, r, cartID, func(p *parser) []cart.Step {
		return []cart.Step{{Command: p.cartPatch()}}
	})
}

// AddLineItem adds units of a product.
func (s *Server) AddLineItem(w http.ResponseWriter, r *http.Request, cartID CartID) {
	s.changeByBody(w, r, cartID, func(p *parser) []cart.Step {
		return []cart.Step{{Command: p.lineItem(s.pricing(r))}}
	})
}

// ClearLineItems removes all lines.
func (s *Server) ClearLineItems(w http.ResponseWriter, r *http.Request, cartID CartID) {
	s.change(w, r, cartID, cart.Step{Command: cart.Clear{}})
}

// UpdateLineItem changes the quantity or the metadata of a line.
func (s *Server) UpdateLineItem(w http.ResponseWriter, r *http.Request, cartID CartID, lineItemID LineItemID) {
	s.changeByBody(w, r, cartID, func(p *parser) []cart.Step { return p.linePatch(lineOf(lineItemID)) })
}

// RemoveLineItem removes a line.
func (s *Server) RemoveLineItem(w http.ResponseWriter, r *http.Request, cartID CartID, lineItemID LineItemID) {
	s.change(w, r, cartID, cart.Step{Command: cart.Remove{Line: lineOf(lineItemID)}})
}

// PutDiscountCode enters a discount code.
func (s *Server) PutDiscountCode(w http.ResponseWriter, r *http.Request, cartID CartID, code DiscountCode) {
	s.change(w, r, cartID, cart.Step{Command: cart.PutCode{Code: code}})
}

// RemoveDiscountCode takes a discount code off.
func (s *Server) RemoveDiscountCode(w http.ResponseWriter, r *http.Request, cartID CartID, code DiscountCode) {
	s.change(w, r, cartID, cart.Step{Command: cart.RemoveCode{Code: code}})
}

// ApplyOperations applies a list of operations, all or none.
func (s *Server) ApplyOperations(w http.ResponseWriter, r *http.Request, cartID CartID) {
	c := scratches.Get().(*scratch)
	defer c.release()
	var operations []operation
	result, err := s.executeBody(c, w, r, cartID, func(p *parser) []cart.Step {
		operations = p.operations(s.pricing(r))
		steps := make([]cart.Step, len(operations))
		for i, o := range operations {
			steps[i] = o.step
		}
		return steps
	})
	if err != nil {
		s.fail(w, r, pointInto(err, "/operations/"))
		return
	}
	c.body = appendResults(c.body[:0], &c.view, operations, result.Steps)
	z := c.rendering(s.service)
	z.write(w, http.StatusOK, result.Reached)
}

// lineOf names the line of a path. Text that is not an id names no line that there could be.
func lineOf(lineItemID string) cart.LineRef {
	id, err := cart.ParseLineID(lineItemID)
	if err != nil {
		id = cart.LineID{}
	}
	return cart.LineRef{ID: id, Required: true}
}

// change applies a command that is all in the path, and answers with the cart.
func (s *Server) change(w http.ResponseWriter, r *http.Request, cartID string, step cart.Step) {
	c := scratches.Get().(*scratch)
	defer c.release()
	q, err := s.request(r, cartID)
	var result cart.Result
	if err == nil {
		q.Steps = []cart.Step{step}
		result, err = s.execute(c, w, r, q)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	c.body = appendCart(c.body[:0], &c.view, nil)
	z := c.rendering(s.service)
	z.write(w, http.StatusOK, result.Reached)
}

// changeByBody applies the commands that read finds in the body, and answers with the cart.
func (s *Server) changeByBody(w http.ResponseWriter, r *http.Request, cartID string, read func(*parser) []cart.Step) {
	c := scratches.Get().(*scratch)
	defer c.release()
	result, err := s.executeBody(c, w, r, cartID, read)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	c.body = appendCart(c.body[:0], &c.view, nil)
	z := c.rendering(s.service)
	z.write(w, http.StatusOK, result.Reached)
}

func (s *Server) executeBody(c *scratch, w http.ResponseWriter, r *http.Request, cartID string, read func(*parser) []cart.Step) (cart.Result, error) {
	p, err := parse(r)
	if err != nil {
		return cart.Result{}, err
	}
	steps := read(p)
	if p.end(); p.err != nil {
		return cart.Result{}, p.err
	}
	q, err := s.request(r, cartID)
	if err != nil {
		return cart.Result{}, err
	}
	q.Steps = steps
	return s.execute(c, w, r, q)
}

// execute executes a request and makes the view that of the cart after it.
func (s *Server) execute(c *scratch, w http.ResponseWriter, r *http.Request, q *cart.Request) (cart.Result, error) {
	ctx, cancel := s.deadline(r)
	defer cancel()
	result, err := s.service.Execute(ctx, q)
	if err != nil {
		return result, err
	}
	if result.Replayed {
		w.Header().Set("Idempotent-Replayed", "true")
	}
	c.view.Read(q.Cart, result.State, s.service.Limits())
	return result, nil
}

// pointInto makes the error of a step point into the list that the steps came from.
func pointInto(err error, list string) error {
	var step *cart.StepError
	var e *cart.Error
	if !errors.As(err, &step) || !errors.As(err, &e) {
		return err
	}
	inList := *e
	inList.Pointer = list + strconv.Itoa(step.Step) + e.Pointer
	return &inList
}

// request reads what the headers of a request say about a cart.
func (s *Server) request(r *http.Request, cartID string) (*cart.Request, error) {
	id, _ := cart.ParseID(cartID) // a malformed one is the zero ID, which no cart has: it takes the way of an unknown one
	q := &cart.Request{Cart: id, Access: cart.Access{Trusted: s.trusts(r)}}
	token, _, err := single(r, "Cart-Token")
	if err != nil {
		return nil, err
	}
	if t, err := cart.ParseToken(token); err == nil {
		q.Access.Token = &t
	}
	seen, ok, err := single(r, "Cart-Context")
	if ok && err == nil {
		q.Context, err = cart.ParseContext(id, seen)
	}
	if err != nil || r.Method == http.MethodGet || r.Method == http.MethodHead {
		return q, err
	}
	q.Key, ok, err = single(r, "Idempotency-Key")
	if err == nil && ok && !visible(q.Key, cart.MaxOperationKey) {
		err = &problem{
			kind:   malformedRequest,
			detail: "Idempotency-Key has to be 1 to " + strconv.Itoa(cart.MaxOperationKey) + " visible ASCII characters",
		}
	}
	if err != nil {
		return nil, err
	}
	q.IfMatch = versions(r.Header["If-Match"])
	for tag := range entityTags(r.Header["If-None-Match"]) {
		if version, ok := parseETag(tag); ok {
			q.IfNoneMatch = append(q.IfNoneMatch, version)
		}
		q.IfAbsent = q.IfAbsent || tag == "*"
	}
	q.Durability, err = durability(r)
	return q, err
}

// single returns the value of a header that may come once, and whether it is there. Its name is in the canonical form.
func single(r *http.Request, name string) (value string, ok bool, err error) {
	switch values := r.Header[name]; len(values) {
	case 0:
		return "", false, nil
	case 1:
		return values[0], true, nil
	}
	return "", false, &problem{kind: malformedRequest, detail: "the header " + name + " is there more than once"}
}

// durability returns how safe the write is to be before it is answered.
func durability(r *http.Request) (cart.Durability, error) {
	value, ok, err := single(r, "Cart-Durability")
	switch {
	case err != nil || !ok || value == "default":
		return cart.Default, err
	case value == "database":
		return cart.Database, nil
	}
	return cart.Default, &problem{kind: malformedRequest, detail: "Cart-Durability is default or database"}
}

func (s *Server) pricing(r *http.Request) pricing { return pricing(s.trusts(r)) }

// trusts reports whether who sends a request may have any cart, and set prices.
func (s *Server) trusts(r *http.Request) bool {
	if s.dev {
		return true
	}
	scopes, _ := s.caller(r) // what the error says, authorize has said
	return scopes != 0
}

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

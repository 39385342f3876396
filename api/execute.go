package api

import (
	"net/http"
	"slices"

	"cartd/cart"
	"cartd/cart/rules"
)

// change executes one command that needs no request body, and responds with the cart.
func (s *Server) change(w http.ResponseWriter, r *http.Request, cartID string, step rules.Step) {
	c := scratchPool.Get().(*scratch)
	defer c.release()
	q, err := s.request(w, r, cartID)
	var result cart.Result
	if err == nil {
		q.Steps = []rules.Step{step}
		result, err = s.execute(c, w, r, &q)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	c.body = appendWritten(c.body[:0], &c.view, &result)
	out := c.rendering(s.service)
	out.write(w, r, http.StatusOK, result.Reached)
}

// changeByBody executes the commands that read parses from the request body, and responds with the cart.
func (s *Server) changeByBody(w http.ResponseWriter, r *http.Request, cartID string, read func(*parser) []rules.Step) {
	c := scratchPool.Get().(*scratch)
	defer c.release()
	result, err := s.executeBody(c, w, r, cartID, read)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	c.body = appendWritten(c.body[:0], &c.view, &result)
	out := c.rendering(s.service)
	out.write(w, r, http.StatusOK, result.Reached)
}

func (s *Server) executeBody(
	c *scratch, w http.ResponseWriter, r *http.Request, cartID string, read func(*parser) []rules.Step,
) (cart.Result, error) {
	content, err := readBody(r)
	if err != nil {
		return cart.Result{}, err
	}
	p := &c.parser
	p.reset(content)
	steps := read(p)
	if err := p.finish(steps, s.service.Limits()); err != nil {
		return cart.Result{}, err
	}
	q, err := s.request(w, r, cartID)
	if err != nil {
		return cart.Result{}, err
	}
	q.Steps = steps
	result, err := s.execute(c, w, r, &q)
	return result, p.layout.withPointers(err)
}

// execute executes q and loads the resulting cart into c.view.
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
	if q.Context == nil && slices.ContainsFunc(result.Steps, func(step rules.StepResult) bool { return step.Replayed }) {
		result.Before = nil // the lines that the original request changed are unknown, so return the whole cart
	}
	s.readView(c, w, r, q.Cart, result.Before, result.State, q.Context)
	return result, nil
}

package api

import (
	"context"
	"net/http"
	"slices"

	"cartd/cart/checkout"
	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// exportCustomer returns all stored data about a customer.
func (s *Server) exportCustomer(w http.ResponseWriter, r *http.Request, customer string) {
	ctx, cancel := s.officeDeadline(r)
	defer cancel()
	data, err := s.customerData(ctx, customer)
	if err == nil {
		err = s.findUndelivered(ctx, &data)
	}
	var later []string
	if err == nil {
		later, err = s.laterIDs(ctx, customer)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	reportLaterIDs(w, later)
	s.writeExport(w, r, appendString([]byte(`{"customer_id":`), customer), data)
}

// export holds what the exports of customers and guests share.
type export struct {
	carts       []rules.ID
	eachCart    func(ctx context.Context, visit func(store.Listed) error) error
	checkouts   []checkout.Ref
	uncertain   privacy.IDs
	undelivered []rules.ID // of checkouts

	appendRest func(context.Context, *longResponse) error // appends further members; may be nil
}

func (s *Server) customerData(ctx context.Context, customer string) (data export, err error) {
	if err := rules.CheckCustomer(customer); err != nil {
		return data, err
	}

	if s.checkouts != nil {
		found, err := s.checkouts.ExportCustomer(ctx, customer)
		data = export{carts: found.Carts, checkouts: found.Checkouts, uncertain: found.Uncertain}
		data.eachCart = func(ctx context.Context, visit func(store.Listed) error) error {
			return s.checkouts.EachCart(ctx, found, visit)
		}
		return data, err
	}

	outlines, err := s.service.CartsOf(ctx, customer)
	usedAgain := privacy.UsedAgainAmong(customer, outlines)
	ids := store.IDsOf(slices.DeleteFunc(outlines, usedAgain))
	data.carts = ids
	data.eachCart = func(ctx context.Context, visit func(store.Listed) error) error {
		return s.service.LoadCarts(ctx, ids, func(c store.Listed) error {
			if usedAgain(c) { // since its outline was read
				return nil
			}
			return visit(c)
		})
	}
	return data, err
}

// findUndelivered finds the orders that the shop has not received, and that an erasure would leave without an address.
func (s *Server) findUndelivered(ctx context.Context, data *export) (err error) {
	var sales []rules.ID
	for _, c := range data.checkouts {
		if c.State == checkout.Completed {
			sales = append(sales, rules.ID(c.ID))
		}
	}
	if len(sales) > 0 {
		data.undelivered, err = s.checkouts.Undelivered(ctx, sales)
	}
	return err
}

// writeExport sends a JSON object that consists of head and the members for data.
func (s *Server) writeExport(w http.ResponseWriter, r *http.Request, head []byte, data export) {
	noteAffected(w, data.carts, data.checkouts)
	out := &longResponse{w: w, body: head}
	// A long export takes as long as its client needs. Each read and each write has its own timeout.
	err := s.appendExported(context.WithoutCancel(r.Context()), out, data)
	switch {
	case err == nil:
		out.body = append(out.body, '}')
		out.finish(r)
	case out.started:
		s.logFailure(w, r, err)
		panic(http.ErrAbortHandler) // the client must not see a regular end
	default:
		s.fail(w, r, err)
	}
}

func (s *Server) appendExported(ctx context.Context, out *longResponse, data export) error {
	out.beginList(`,"carts":[`)
	err := data.eachCart(ctx, func(c store.Listed) error { return appendItem(out, c, s.appendListed) })
	if err != nil {
		return err
	}

	out.beginList(`],"removed_line_items":[`)
	err = data.eachCart(ctx, func(c store.Listed) error {
		for _, l := range rules.RemovedLines(c.State) {
			if err := appendItem(out, l, appendRemoved); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}

	out.beginList(`],"checkouts":[`)
	if s.checkouts != nil {
		err := s.checkouts.Load(ctx, data.checkouts, func(c *checkout.Checkout) error { return appendItem(out, c, appendCheckout) })
		if err != nil {
			return err
		}
	}

	b := append(out.body, ']')
	b = appendAnyIDs(b, `,"uncertain_checkout_ids":`, data.uncertain.Checkouts)
	b = appendAnyIDs(b, `,"uncertain_cart_ids":`, data.uncertain.Carts)
	out.body = appendAnyIDs(b, `,"undelivered_checkout_ids":`, data.undelivered)
	if data.appendRest == nil {
		return nil
	}
	return data.appendRest(ctx, out)
}

// appendAnyIDs appends a field with a list of ids, unless the list is empty.
func appendAnyIDs(b []byte, field string, ids []rules.ID) []byte {
	if len(ids) == 0 {
		return b
	}
	return appendList(append(b, field...), ids, func(b []byte, id rules.ID) []byte { return appendID(b, id) })
}

func appendRemoved(b []byte, l rules.LineView) []byte {
	b = appendString(append(b, `{"sku":`...), l.SKU)
	b = appendPairs(append(b, `,"options":`...), l.Options())
	b = appendOptional(append(b, `,"title":`...), l.Title)
	b = appendOptional(append(b, `,"image_url":`...), l.ImageURL)
	return append(appendPairs(append(b, `,"metadata":`...), l.Metadata()), '}')
}

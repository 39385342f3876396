package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"net/http"

	"cartd/api/client"
)

// maxHeld is the size up to which an export is printed either whole or not at all.
const maxHeld = 8 << 20

// heldOutput delays output until there are maxHeld bytes. It always keeps the latest write until flush, so the output of an
// export that fails lacks its end.
type heldOutput struct {
	to      io.Writer
	held    bytes.Buffer
	started bool // some output was passed on
}

func (o *heldOutput) Write(p []byte) (int, error) {
	if o.held.Len() >= maxHeld {
		o.started = true
		if err := o.flush(); err != nil {
			return 0, err
		}
	}
	return o.held.Write(p)
}

func (o *heldOutput) flush() error {
	_, err := o.held.WriteTo(o.to)
	return err
}

// exportSummary is the part of an export that previews and warnings need.
type exportSummary struct {
	client.GuestExport // has all lists of a customer's export too
	header             http.Header
}

// readExport fetches the export at path, and holds one of its items at a time. It writes the export to out as [printJSON]
// would, unless out is nil.
func (c *apiClient) readExport(ctx context.Context, path string, out io.Writer) (*exportSummary, error) {
	summary := new(exportSummary)
	header, err := c.stream(ctx, path, func(body io.Reader) error {
		r := exportReader{
			in:      jsontext.NewDecoder(body, jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true)),
			out:     out,
			summary: summary,
		}
		err := r.readObject()
		_, malformed := errors.AsType[*jsontext.SyntacticError](err)
		switch {
		case err == nil:
			return nil
		case malformed && !errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, errNoExport):
			return fmt.Errorf("the response is not from the cartd API: %w", err)
		}
		return fmt.Errorf("the export is incomplete, so discard any output and repeat the command: %w", err)
	})
	summary.header = header
	return summary, err
}

var errNoExport = errors.New("it is not one JSON object")

// exportReader copies and summarizes one export.
type exportReader struct {
	in      *jsontext.Decoder
	out     io.Writer // may be nil
	summary *exportSummary
}

func (r *exportReader) readObject() error {
	first, err := r.in.ReadToken()
	if err != nil {
		return err
	}
	if first.Kind() != '{' {
		return errNoExport
	}

	before, end := "{\n  ", "{}\n"
	for r.in.PeekKind() != '}' {
		if err := r.readMember(before); err != nil {
			return err
		}
		before, end = ",\n  ", "\n}\n"
	}
	if _, err := r.in.ReadToken(); err != nil {
		return err
	}

	// The end is printed only if the response also has a regular end.
	if _, err := r.in.ReadToken(); !errors.Is(err, io.EOF) {
		return cmp.Or(err, errNoExport)
	}
	return r.print(end, nil, "")
}

func (r *exportReader) readMember(before string) error {
	quoted, err := r.copyValue(before, "")
	if err != nil {
		return err
	}
	name := string(bytes.Trim(quoted, `"`))
	if r.in.PeekKind() != '[' {
		_, err := r.copyValue(": ", "  ")
		return err
	}

	if _, err := r.in.ReadToken(); err != nil {
		return err
	}
	before, end := ": [\n    ", ": []"
	for r.in.PeekKind() != ']' {
		item, err := r.copyValue(before, "    ")
		if err != nil {
			return err
		}
		if err := r.summary.add(name, item); err != nil {
			return err
		}
		before, end = ",\n    ", "\n  ]"
	}
	if _, err := r.in.ReadToken(); err != nil {
		return err
	}
	return r.print(end, nil, "")
}

// copyValue reads and prints the next value. The result is valid until the next read.
func (r *exportReader) copyValue(before, margin string) ([]byte, error) {
	value, err := r.in.ReadValue()
	if err != nil {
		return nil, err
	}
	return value, r.print(before, value, margin)
}

// print writes text, followed by value unless that is nil. The value's lines after the first begin with margin.
func (r *exportReader) print(text string, value []byte, margin string) error {
	if r.out == nil {
		return nil
	}

	b := bytes.NewBufferString(text)
	if value != nil {
		var compact bytes.Buffer
		if err := json.Compact(&compact, value); err != nil {
			return err
		}
		if err := json.Indent(b, []byte(printable(compact.String())), margin, "  "); err != nil {
			return err
		}
	}
	_, err := b.WriteTo(r.out)
	return err
}

// add adds an item of the named list, without the lines and the other large fields.
func (s *exportSummary) add(list string, item []byte) error {
	switch list {
	case "carts":
		return appendDecoded(&s.Carts, item, func(c *client.Cart) {
			*c = client.Cart{
				ID: c.ID, State: c.State, UpdatedAt: c.UpdatedAt, ShippingAddress: c.ShippingAddress, BillingAddress: c.BillingAddress,
			}
		})
	case "checkouts":
		return appendDecoded(&s.Checkouts, item, summarizeCheckout)
	case "events":
		return appendDecoded(&s.Events, item, func(e *client.QueuedEvent) {
			e.Data = client.Cart{UpdatedAt: e.Data.UpdatedAt, ShippingAddress: e.Data.ShippingAddress, BillingAddress: e.Data.BillingAddress}
		})
	case "uncertain_cart_ids":
		return appendID(&s.UncertainCartIDs, item)
	case "uncertain_checkout_ids":
		return appendID(&s.UncertainCheckoutIDs, item)
	case "undelivered_checkout_ids":
		return appendID(&s.UndeliveredCheckoutIDs, item)
	case "same_address_checkout_ids":
		return appendID(&s.SameAddressCheckoutIDs, item)
	}
	return nil
}

// summarizeCheckout replaces the lines by a small one that shows [idsWithOptions] whether any had options.
func summarizeCheckout(c *client.Checkout) {
	var lines []client.LineItem
	if len(idsWithOptions(*c)) > 0 {
		lines = []client.LineItem{{Options: map[string]string{"": ""}}}
	}
	*c = client.Checkout{
		ID: c.ID, State: c.State, CreatedAt: c.CreatedAt, Payment: c.Payment, LineItems: lines,
		ShippingAddress: c.ShippingAddress, BillingAddress: c.BillingAddress,
	}
}

func appendDecoded[T any](list *[]T, item []byte, shrink func(*T)) error {
	var decoded T
	if err := json.Unmarshal(item, &decoded); err != nil {
		return err
	}
	shrink(&decoded)
	*list = append(*list, decoded)
	return nil
}

func appendID(list *[]string, item []byte) error { return appendDecoded(list, item, func(*string) {}) }

// ids returns the ids of the carts, checkouts and events.
func (s *exportSummary) ids() map[string]bool {
	ids := make(map[string]bool)
	for _, c := range s.Carts {
		ids[c.ID] = true
	}
	for _, c := range s.Checkouts {
		ids[c.ID] = true
	}
	for _, e := range s.Events {
		ids[e.ID] = true
	}
	return ids
}

func (s *exportSummary) empty() bool { return len(s.Carts)+len(s.Checkouts)+len(s.Events) == 0 }

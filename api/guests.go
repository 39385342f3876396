package api

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"cartd/cart/checkout"
	"cartd/cart/guest"
	"cartd/cart/privacy"
	"cartd/cart/store"
)

const (
	unsearchedHeader = "Cart-Unsearched-Regions"
	// maxUnsearchedBytes leaves room for the other headers of an erasure; see maxUncertainIDs.
	maxUnsearchedBytes = 400
)

// reportUnsearched names the regions whose carts a search may have missed. Callers get them before the search, because a
// region that catches up meanwhile may do so too late. The names come from other nodes, so they are percent-encoded, which
// changes no name that --region accepts.
func reportUnsearched(w http.ResponseWriter, regions []string) {
	setEscapedList(w, unsearchedHeader, regions, maxUnsearchedBytes)
}

// setEscapedList sets a header to the percent-encoded values, unless there are none. After maxBytes, the list ends with "...".
func setEscapedList(w http.ResponseWriter, header string, values []string, maxBytes int) {
	var names []string
	size := 0
	for _, value := range values {
		name := url.PathEscape(value)
		size += len(name) + len(", ")
		if size > maxBytes {
			names = append(names, "...")
			break
		}
		names = append(names, name)
	}
	if len(names) > 0 {
		w.Header().Set(header, strings.Join(names, ", "))
	}
}

func (s *Server) guests() guest.Service {
	return guest.Service{Carts: s.service, Checkouts: s.checkouts}
}

// exportGuest returns all stored data about the guest with an email address.
func (s *Server) exportGuest(w http.ResponseWriter, r *http.Request) {
	parameters := parseQuery(r, "email")
	email := parameters.email()
	if err := parameters.finish(); err != nil {
		s.fail(w, r, err)
		return
	}
	ctx, cancel := s.officeDeadline(r)
	defer cancel()
	unsearched := s.service.RegionsBehind()
	found, err := s.guests().Find(ctx, email)
	data := export{carts: found.Carts, checkouts: found.Checkouts, uncertain: found.Uncertain}
	data.eachCart = func(ctx context.Context, visit func(store.Listed) error) error {
		return s.guests().EachCart(ctx, found, visit)
	}
	if err == nil {
		err = s.findUndelivered(ctx, &data)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	reportUnsearched(w, unsearched)
	data.appendRest = func(ctx context.Context, out *longResponse) error {
		out.body = appendAnyIDs(out.body, `,"same_address_checkout_ids":`, checkout.IDsOf(found.SameAddress))
		return s.appendReminders(ctx, out, found)
	}
	s.writeExport(w, r, appendString([]byte(`{"email":`), email), data)
}

func (s *Server) appendReminders(ctx context.Context, out *longResponse, found guest.Data) error {
	out.beginList(`,"events":[`)
	err := s.guests().EachReminder(ctx, found, func(r guest.Reminder, cartJSON []byte) error {
		return appendItem(out, r, func(b []byte, r guest.Reminder) []byte {
			b = appendString(append(b, `{"id":`...), r.ID)
			b = appendID(append(b, `,"type":"cart.abandoned","cart_id":`...), r.Cart)
			b = append(append(b, `,"data":`...), cartJSON...)
			return append(b, '}')
		})
	})
	out.body = append(out.body, ']')
	return err
}

// eraseGuest permanently erases the data that exportGuest returns, its copies in carts that are now another guest's, and
// the unpaid checkouts with the same address.
func (s *Server) eraseGuest(w http.ResponseWriter, r *http.Request) {
	parameters := parseQuery(r, "email", eraseOptions)
	email := parameters.email()
	options, err := s.parseErasure(r, parameters)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	ctx, cancel := s.officeDeadline(r)
	defer cancel()
	unsearched := s.service.RegionsBehind()
	data, err := s.guests().Find(ctx, email)
	var result privacy.Erasure
	if err == nil {
		result, err = s.guests().Erase(ctx, data, options, s.durability)
		noteErased(w, result.Affected)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	reportErasure(w, !data.Empty(), result)
	reportUnsearched(w, unsearched)
	if len(unsearched) > 0 {
		s.fail(w, r, incompleteErasure(w.Header()))
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// incompleteErasure returns the problem for an erasure that has missed a region, given the headers that report it. It is no 503,
// because clients would retry that, and a second erasure no longer finds the checkouts that keep their options. The detail
// repeats the headers for clients that show only the detail.
func incompleteErasure(report http.Header) *problem {
	done := "the data in the other regions was erased"
	if report.Get(erasureHeader) == string(checkout.NothingFound) {
		done = "nothing was found in the other regions"
	}
	detail := "these regions were not searched, so repeat the erasure once they are back: " + report.Get(unsearchedHeader) + "; " + done

	if kept := report.Get(keptHeader); kept != "" {
		detail += "; these checkouts keep their line options, so erase each once its payment has ended or its order is delivered: " + kept
	}
	if report.Get(uncertainHeader) != "" {
		detail += "; the header " + uncertainHeader + " lists records that were left, because they may be another person's"
	}
	return &problem{kind: erasureIncomplete, detail: detail}
}

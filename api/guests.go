package api

import (
	"net/http"

	"cartd/internal/engine/guest"
	"cartd/internal/engine/privacy"
)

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
	found, err := s.guests().Find(ctx, email)
	data := export{carts: found.Carts, checkouts: found.Checkouts, uncertain: found.Uncertain}
	if err == nil {
		err = s.findUndelivered(ctx, &data)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	noteAffected(w, data.carts, data.checkouts)
	b := appendString([]byte(`{"email":`), email)
	b = s.appendExported(b, data)
	b = appendAnyIDs(b, `,"same_address_checkout_ids":`, guest.IDsOf(found.SameAddress))
	b = appendList(append(b, `,"events":`...), found.Reminders, appendReminder)
	writeJSON(w, r, http.StatusOK, append(b, '}'))
}

func appendReminder(b []byte, r privacy.Reminder) []byte {
	b = appendString(append(b, `{"id":`...), r.ID)
	b = appendID(append(b, `,"type":"cart.abandoned","cart_id":`...), r.Cart)
	b = append(append(b, `,"data":`...), r.Data...)
	return append(b, '}')
}

// eraseGuest permanently erases the data that exportGuest returns, its copies in carts that are now another guest's, and
// the unpaid checkouts with the same address.
func (s *Server) eraseGuest(w http.ResponseWriter, r *http.Request) {
	parameters := parseQuery(r, "email", eraseOptions)
	email := parameters.email()
	options := erasesOptions(r, parameters)
	if err := parameters.finish(); err != nil {
		s.fail(w, r, err)
		return
	}
	ctx, cancel := s.officeDeadline(r)
	defer cancel()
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
	w.WriteHeader(http.StatusNoContent)
}

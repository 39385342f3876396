package api

import (
	"net/http"
	"strconv"

	"cartd/api/internal/etag"
	"cartd/cart"
	"cartd/cart/rules"
)

// request builds a cart.Request, without steps, from the cart ID, the caller and r's headers. It may read the cart, to
// check a back end's token.
func (s *Server) request(w http.ResponseWriter, r *http.Request, cartID string) (cart.Request, error) {
	id, _ := rules.ParseID(cartID) // a malformed ID becomes zero and is handled like an unknown ID
	q := cart.Request{Cart: id, Access: callerOf(w).access(), FromBackEnd: !namesShopper(r)}
	if _, _, err := singleHeader(r, "Cart-Token"); err != nil {
		return q, err
	}
	seen, ok, err := singleHeader(r, "Cart-Context")
	if ok && err == nil {
		q.Context, err = rules.ParseContext(id, seen)
	}
	if err == nil {
		err = s.checkBackEndToken(callerOf(w), r, &q)
	}
	if err != nil || isRead(r) {
		return q, err
	}
	q.Key, ok, err = singleHeader(r, "Idempotency-Key")
	if err == nil && ok && !isVisibleASCII(q.Key, rules.MaxOperationKey) {
		err = &problem{
			kind:   malformedRequest,
			detail: "Idempotency-Key must be 1 to " + strconv.Itoa(rules.MaxOperationKey) + " visible ASCII characters",
		}
	}
	if err != nil {
		return q, err
	}
	q.IfMatch = etag.IfMatchVersions(r.Header["If-Match"])
	for tag := range etag.All(r.Header["If-None-Match"]) {
		if version, ok := etag.Parse(tag); ok {
			q.IfNoneMatch = append(q.IfNoneMatch, version)
		}
		q.IfAbsent = q.IfAbsent || tag == "*"
	}
	q.Durability, err = s.durabilityOf(r)
	return q, err
}

// singleHeader returns the value of a header and whether it is present. A repeated header is an error. name must be in
// canonical form.
func singleHeader(r *http.Request, name string) (value string, ok bool, err error) {
	switch values := r.Header[name]; len(values) {
	case 0:
		return "", false, nil
	case 1:
		return values[0], true, nil
	}
	return "", false, &problem{kind: malformedRequest, detail: "the header " + name + " must not be repeated"}
}

// isRead reports whether r is a GET or HEAD request.
func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

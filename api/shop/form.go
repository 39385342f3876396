package shop

import (
	"crypto/rand"
	"crypto/sha256"
	"net/http"
	"strings"
	"uuid"

	"cartd/api/client"
)

// formField is the name under which a form sends the result of [Shopper.FormState].
const formField = "cartd_state"

// A formState describes the page that contains a form. It is not signed, because a shopper gains no rights by altering it.
type formState struct {
	// Key is unique to one rendering of the page.
	Key string `json:"key"`
	// CartID and Context identify the cart version that the page showed. They are empty if it showed no cart.
	CartID  string `json:"cart_id,omitempty"`
	Context string `json:"context,omitempty"`
	// Opening has the quote that the page showed, if any.
	Opening *opening `json:"opening,omitempty"`

	garbled bool // the form has the field, but its value is invalid
}

// An opening holds the parts of a quote that a checkout must match.
type opening struct {
	QuoteID     *string       `json:"quote_id,omitempty"`
	Total       *client.Money `json:"total,omitempty"`
	LineItemIDs []string      `json:"line_item_ids,omitempty"`
}

// FormState returns a value that ties a page's forms to the cart or quote on that page. Call it after [Shopper.Cart] or
// [Shopper.Quote], if the page shows one, and put it in each form that changes the cart:
//
//	<input type="hidden" name="cartd_state" value="{{.FormState}}">
//
// When the form is submitted, the [Shopper] reads the field with [http.Request.FormValue], so a script can send it in the query
// instead. The field has three effects:
//
//   - A form that is submitted twice counts once. A page that stays open after a command therefore needs a new value.
//   - A removal or a new quantity affects only the units that the page showed, not those that another tab has added since.
//   - [Shopper.OpenCheckout] opens a checkout only for the lines and the total that the page showed.
func (s *Shopper) FormState() string {
	state := s.shown
	state.Key = rand.Text()
	return encode(state)
}

// form returns the state of the page that sent the request. Without a valid one, it has only a new key.
func (s *Shopper) form() formState {
	var state formState
	value := s.request.FormValue(formField)
	if !decode(value, &state) || state.Key == "" {
		return formState{Key: rand.Text(), garbled: value != ""}
	}
	return state
}

// nextKey returns the idempotency key of the request's next command. It is the same if the form is submitted again with the same
// values, but differs between the forms of a page and between the commands of a request.
func (s *Shopper) nextKey(command ...any) string {
	s.commands++
	return deriveKey(s.form().Key, s.commands, command)
}

// deriveKey returns a UUID that depends only on its arguments.
func deriveKey(parts ...any) string {
	sum := sha256.Sum256([]byte(encode(parts)))
	id := uuid.UUID(sum[:16])
	id[6] = id[6]&0x0f | 0x80 // version 8
	id[8] = id[8]&0x3f | 0x80 // the variant of RFC 9562
	return id.String()
}

func withKey(key string) client.RequestEditorFn { return client.Header("Idempotency-Key", key) }

// checkOrigin rejects a cross-origin request.
func (s *Shopper) checkOrigin() error {
	// The standard check allows every GET request. However, a link on another site must not change the cart, even if the shop's
	// handler accepts GET.
	asPost := s.request.WithContext(s.request.Context())
	asPost.Method = http.MethodPost
	if s.store.CrossOrigin.Check(asPost) != nil {
		return reject(client.ProblemForbidden, http.StatusForbidden, "The cart cannot be changed from another site.")
	}
	return nil
}

// isForeignContext reports whether cartd rejected a context, for example because it belongs to another cart.
func isForeignContext(err error) bool {
	p := Rejection(err)
	return p != nil && p.Type == client.ProblemMalformedRequest && strings.HasPrefix(p.Detail, "Cart-Context")
}

// cartChanged is the message for a form that was rendered before a login, a logout or a purchase.
const cartChanged = "The cart has changed. Check it and try again."

package shop

import (
	"errors"
	"regexp"
)

var cartIDText = regexp.MustCompile(`^[\w-]{22}$`)

// Adopt gives the browser a guest cart that your back end has created, for example to import it from another system. The cart must be
// in the storefront's currency. cartContext is the Context of the last write to it, or "".
//
// Call Adopt before the methods that read or change the cart. If the shopper is a customer, or already has a cart, these then move
// the adopted cart's contents there, once. Adopt is safe to repeat, and sends no request.
//
// Whoever holds the browser gets the cart, so take its ID and token from your own session, never from a form or a URL.
func (s *Shopper) Adopt(cartID, token, cartContext string) error {
	if !cartIDText.MatchString(cartID) || !word.MatchString(token) {
		return errors.New("shop: cannot adopt the cart; pass the ID and the Token of a client.CreatedCart")
	}
	if err := s.cookies.checkTemplate(); err != nil {
		return err
	}

	if _, known := s.cookies.guest(cartID); !known {
		s.cookies.save(guest{id: cartID, Token: token, Origin: cartID})
		s.cookies.saveContext(cartID, cartContext)
	}
	return nil
}

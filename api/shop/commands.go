package shop

import (
	"context"
	"net/http"
	"strings"

	"cartd/api/client"
)

// Add adds units of a product. SKUs are case-sensitive. A shopper cannot set prices, titles or images: they come from the catalog.
func (s *Shopper) Add(ctx context.Context, item client.LineItemAdd) (*client.Cart, error) {
	key := s.nextKey("add", item)
	return s.write(ctx, key, func(own *ownCart, seen client.RequestEditorFn) (*client.Cart, error) {
		return own.api.AddLineItem(ctx, own.ID, item, seen, withKey(key))
	})
}

// UpdateLine changes the quantity or the metadata of a line. A quantity of 0 removes the line.
func (s *Shopper) UpdateLine(ctx context.Context, lineItemID string, patch client.LineItemPatch) (*client.Cart, error) {
	key := s.nextKey("update line", lineItemID, patch)
	write := s.writeAsShown
	if onlyAdds := patch.Quantity == nil && orZero(patch.QuantityDelta) >= 0; onlyAdds {
		write = s.write
	}

	// Setting a value is idempotent, and is sent without the key so that a shopper can return to an earlier value on the same page.
	// A delta or a removal needs the key.
	onlySets := patch.QuantityDelta == nil && (patch.Quantity == nil || *patch.Quantity > 0)
	return write(ctx, key, func(own *ownCart, seen client.RequestEditorFn) (*client.Cart, error) {
		if onlySets {
			return own.api.UpdateLineItem(ctx, own.ID, lineItemID, patch, seen)
		}
		return own.api.UpdateLineItem(ctx, own.ID, lineItemID, patch, seen, withKey(key))
	})
}

// Remove removes a line.
func (s *Shopper) Remove(ctx context.Context, lineItemID string) (*client.Cart, error) {
	key := s.nextKey("remove", lineItemID)
	return s.writeAsShown(ctx, key, func(own *ownCart, seen client.RequestEditorFn) (*client.Cart, error) {
		return own.api.RemoveLineItem(ctx, own.ID, lineItemID, seen, withKey(key))
	})
}

// Clear removes all lines.
func (s *Shopper) Clear(ctx context.Context) (*client.Cart, error) {
	key := s.nextKey("clear")
	return s.writeAsShown(ctx, key, func(own *ownCart, seen client.RequestEditorFn) (*client.Cart, error) {
		return own.api.ClearLineItems(ctx, own.ID, seen, withKey(key))
	})
}

// ApplyCode adds a discount code. cartd does not validate it: the shop's quote endpoint determines the discount. Codes are
// case-sensitive, so convert the shopper's input with [strings.ToUpper] if your codes are in upper case.
func (s *Shopper) ApplyCode(ctx context.Context, code string) (*client.Cart, error) {
	if strings.TrimSpace(code) == "" {
		return nil, reject(client.ProblemValidationFailed, http.StatusUnprocessableEntity, "Enter a discount code.")
	}
	return s.write(ctx, s.nextKey("apply code", code), func(own *ownCart, seen client.RequestEditorFn) (*client.Cart, error) {
		return own.api.PutDiscountCode(ctx, own.ID, code, seen)
	})
}

// RemoveCode removes a discount code.
func (s *Shopper) RemoveCode(ctx context.Context, code string) (*client.Cart, error) {
	return s.write(ctx, s.nextKey("remove code", code), func(own *ownCart, seen client.RequestEditorFn) (*client.Cart, error) {
		return own.api.RemoveDiscountCode(ctx, own.ID, code, seen)
	})
}

// Update changes the cart's email, addresses, shipping option, note or metadata. Nil fields are unchanged, and [client.Null] deletes one.
func (s *Shopper) Update(ctx context.Context, patch client.CartPatch) (*client.Cart, error) {
	// The form's key is not sent. Repeating a patch is harmless, and a shopper may go back to an earlier address on one page.
	return s.write(ctx, s.nextKey("update", patch), func(own *ownCart, seen client.RequestEditorFn) (*client.Cart, error) {
		return own.api.UpdateCart(ctx, own.ID, patch, seen)
	})
}

// A command sends one write with the context in seen.
type command func(own *ownCart, seen client.RequestEditorFn) (*client.Cart, error)

// write runs a command on the shopper's cart as it is now. key identifies the command.
func (s *Shopper) write(ctx context.Context, key string, send command) (*client.Cart, error) {
	own, err := s.loadForWriting(ctx, key)
	if err != nil {
		return nil, err
	}
	cart, err := send(own, client.Seen(own.Context))
	if err != nil {
		return nil, err
	}
	s.wrote(own, cart)
	s.recordProgress()
	s.show(cart)
	return s.conceal(cart), nil
}

// writeAsShown is like write, for a command that can remove units. The command affects only the units that the form's page showed.
func (s *Shopper) writeAsShown(ctx context.Context, key string, send command) (*client.Cart, error) {
	form := s.form()
	if form.Context == "" {
		return s.write(ctx, key, send)
	}
	cart, err := s.write(ctx, key, func(own *ownCart, _ client.RequestEditorFn) (*client.Cart, error) {
		return send(own, client.Seen(form.Context))
	})
	if isForeignContext(err) {
		return nil, reject(client.ProblemPreconditionFailed, http.StatusPreconditionFailed, cartChanged)
	}
	return cart, err
}

// loadForWriting returns the shopper's cart, and creates it if necessary for the command with this key.
func (s *Shopper) loadForWriting(ctx context.Context, key string) (*ownCart, error) {
	if err := s.checkOrigin(); err != nil {
		return nil, err
	}
	own, err := s.load(ctx)
	if err != nil || own != nil {
		return own, err
	}
	return s.createGuest(ctx, key)
}

// wrote records the response to a write.
func (s *Shopper) wrote(own *ownCart, cart *client.Cart) {
	own.Cart = cart
	if !s.hidesDetails { // the next request must still notice that the cart has changed elsewhere
		s.cookies.saveContext(own.contextID, cart.Context)
	}
}

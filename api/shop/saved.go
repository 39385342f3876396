package shop

import (
	"context"
	"slices"

	"cartd/api/client"
)

// savedForLater is the metadata key that is "true" for a line which the shopper is not buying now.
const savedForLater = "saved_for_later"

func isSaved(line client.LineItem) bool { return line.Metadata[savedForLater] == "true" }

// linesBeforeMerge returns the lines of the customer's cart and of a guest's. It returns none if cartd rejects either read, as after
// the merge has begun. Only the merge itself decides whether the guest's cart is gone.
func (s *Shopper) linesBeforeMerge(ctx context.Context, g guest) ([]client.LineItem, error) {
	// The guest's cart is read last. If it is still unmerged, no concurrent request had added it to the customer's.
	own, err := s.readCustomer(ctx)
	if Rejection(err) != nil {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	from, err := s.readGuest(ctx, g)
	if Rejection(err) != nil {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return slices.Concat(own.LineItems, from.LineItems), nil
}

// keepInOrder moves back the saved lines that either cart was about to buy. One mark covers a whole line, and a merge adds up the
// quantities. On its own, it would therefore buy the saved units too, or save those that the shopper is buying.
func (s *Shopper) keepInOrder(ctx context.Context, merged *client.MergedCart, before []client.LineItem) error {
	api := forReading(s.store.backEnd.ForCustomer(s.customer))
	for _, line := range merged.LineItems {
		quantity, isMixed := quantityToBuy(line, before)
		if !isMixed {
			continue
		}

		patch := client.LineItemPatch{Quantity: &quantity, Metadata: client.MetadataPatch{savedForLater: new("false")}}
		cart, err := api.UpdateLineItem(ctx, merged.ID, line.ID, patch, client.Seen(merged.Context))
		switch {
		case err == nil:
			s.cookies.saveContext(customerCart, cart.Context)
		case Rejection(err) == nil: // a product that is sold out must not keep the others out of the order
			return err
		}
	}
	return nil
}

// quantityToBuy returns the larger quantity that a merged line had before, and reports whether it mixes saved units with others.
func quantityToBuy(merged client.LineItem, before []client.LineItem) (quantity int, isMixed bool) {
	wasSaved := isSaved(merged) // the mark can also come from a line that was saved and then removed
	wasWanted := false
	for _, line := range before {
		if isSameProduct(line, merged) {
			quantity = max(quantity, line.Quantity)
			wasSaved = wasSaved || isSaved(line)
			wasWanted = wasWanted || !isSaved(line)
		}
	}
	return quantity, wasSaved && wasWanted
}

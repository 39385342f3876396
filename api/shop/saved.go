package shop

import (
	"context"
	"slices"

	"cartd/api/client"
)

// savedForLater is the metadata key that is "true" for a line which the shopper is not buying now.
const savedForLater = "saved_for_later"

func isSaved(line client.LineItem) bool { return line.Metadata[savedForLater] == "true" }

// linesBeforeMerge returns the lines of the customer's cart and of the guest cart. It returns no lines if cartd rejects either read,
// for example after the merge has begun. Only the merge request determines whether the guest cart still exists.
func (s *Shopper) linesBeforeMerge(ctx context.Context, g guest) ([]client.LineItem, error) {
	// The guest cart is read last. If it is still unmerged, the customer's cart cannot have contained its lines when it was read.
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

// keepInOrder clears the saved-for-later mark of lines that were to be bought in either cart, and corrects their quantities. The
// mark applies to a whole line, and a merge adds the quantities. Without this step, the order would include saved units, or omit
// units that the shopper is buying.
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

// quantityToBuy returns the larger of a merged line's previous quantities, and reports whether the line combines saved and unsaved
// units.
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

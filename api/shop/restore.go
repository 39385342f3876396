package shop

import (
	"context"
	"strings"

	"cartd/api/client"
)

// Restore opens a reminder link. code is the linked cart's ID, a dot, and a token from [client.BackEnd.CreateToken].
//
// It copies the linked lines and discount codes into the shopper's own cart, at the catalog's prices. It is safe to repeat, and
// brings back nothing that the shopper has removed or bought. The link's sender sees nothing of the shopper's cart.
//
// Tell the shopper if the report's status is not [client.RestoreStatusRestored], or if it has lines that were left out. A link that
// cannot be used creates no cart. Call Restore only for a POST request, or any other site could fill a visitor's cart.
func (s *Shopper) Restore(ctx context.Context, code string) (*client.RestoreReport, error) {
	if err := s.checkOrigin(); err != nil {
		return nil, err
	}
	own, err := s.load(ctx)
	if err != nil {
		return nil, err
	}

	if own == nil {
		status, err := s.checkLink(ctx, code)
		if err != nil {
			return nil, err
		}
		if status != client.RestoreStatusRestored {
			return &client.RestoreReport{Status: status}, nil
		}

		own, err = s.createGuest(ctx, s.nextKey("restore", code))
		if err != nil {
			return nil, err
		}
	}

	restored, err := own.api.RestoreCart(ctx, own.ID, client.CartRestore{Code: code}, client.Seen(own.Context))
	if err != nil {
		return nil, err
	}
	s.wrote(own, &client.Cart{ID: restored.ID, Context: restored.Context})
	s.recordProgress()

	if g, isGuest := s.cookies.guest(own.ID); isGuest && len(restored.RestoreReport.Copied) > 0 {
		g.Linked, g.Whole = true, nil
		s.cookies.save(g)
	}
	return &restored.RestoreReport, nil
}

// checkLink returns the status that a link would have for a new cart.
func (s *Shopper) checkLink(ctx context.Context, code string) (client.RestoreStatus, error) {
	id, token, _ := strings.Cut(code, ".")
	if !cartIDText.MatchString(id) || !word.MatchString(token) {
		return client.RestoreStatusInvalid, nil
	}

	linked, err := s.store.backEnd.ForGuest(token).GetCart(ctx, id)
	switch {
	case client.ProblemTypeOf(err) == client.ProblemCartMerged:
		return client.RestoreStatusMerged, nil
	case isGone(err):
		return client.RestoreStatusInvalid, nil
	case err != nil:
		return "", err
	case len(linked.LineItems) == 0:
		return client.RestoreStatusEmpty, nil
	case linked.Currency != s.store.currency:
		return client.RestoreStatusOtherCurrency, nil
	}
	return client.RestoreStatusRestored, nil
}

package checkout

// Sale returns the sale that completed a row, for a ledger that has lost it.
func (r Row) Sale() (Sale, error) {
	c, err := r.Checkout()
	if err != nil {
		return Sale{}, err
	}
	return Sale{ID: r.ID, OrderID: r.OrderID, Keys: c.claim.Keys, Turns: c.turns, Now: r.CompletedAt}, nil
}

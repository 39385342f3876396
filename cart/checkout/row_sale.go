package checkout

// Sale reconstructs the [Sale] that completed the row, for example to reinsert it into a ledger that has lost it.
func (r Row) Sale() (Sale, error) {
	c, err := r.Checkout()
	if err != nil {
		return Sale{}, err
	}
	return Sale{ID: r.ID, OrderID: r.OrderID, Keys: c.claim.Keys, Turns: c.turns, Now: r.CompletedAt}, nil
}

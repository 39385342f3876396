package cart

// LikelyCart is [Service.CustomerCart] without asking the store or other nodes, for who looks for an owner to pass a request on to.
// It is right unless the customer was erased before.
func (s *Service) LikelyCart(customer, currency string) (ID, error) {
	key, err := s.keyFor(customer)
	if err != nil {
		return ID{}, err
	}
	return key.CartID(customer, currency, 0), nil
}

package rules

// SaleKeys returns the sorted keys that a sale of the whole cart would claim.
func SaleKeys(s *State) []SaleKey { return claimOf(s).Keys }

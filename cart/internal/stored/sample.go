package stored

import (
	"encoding/binary"
	"math"

	"cartd/cart/rules"
)

// A store with fewer than countedCarts carts is counted exactly. A larger one is sampled at sampleSites evenly spaced
// ids, with cartsPerSite carts each.
const (
	countedCarts = 1024
	sampleSites  = 64
	cartsPerSite = 32
)

// Sample counts the carts in a run of consecutive ids, and how many of them have expired.
type Sample struct {
	carts, expired int
	last           rules.ID
}

// Add counts a cart. Carts must be added in id order.
func (s *Sample) Add(id []byte, expired bool) {
	s.carts++
	if expired {
		s.expired++
	}
	copy(s.last[:], id)
}

// Estimate estimates the number of expired carts and the total number of carts. The sample callback must count at most
// limit carts whose ids follow after.
//
// Ids are random except for their first bits, where a node chooses some values more often than others. A single sample
// would therefore not be representative.
func Estimate(sample func(after rules.ID, limit int) (Sample, error)) (expired, all int, err error) {
	s, err := sample(rules.ID{}, countedCarts)
	if err != nil || s.carts < countedCarts {
		return s.expired, s.carts, err
	}
	var allExpired, allCarts float64
	for i := range sampleSites {
		after := rules.ID{byte(i * 256 / sampleSites)}
		s, err := sample(after, cartsPerSite)
		if err != nil {
			return 0, 0, err
		}
		if s.carts == 0 {
			continue
		}
		carts, part := float64(s.carts-1), idFraction(s.last)-idFraction(after) // the range ends at the last cart, so that cart is not counted
		if s.carts < cartsPerSite {
			carts, part = float64(s.carts), 1-idFraction(after)
		}
		estimate := carts / part / sampleSites
		allCarts += estimate
		allExpired += estimate * float64(s.expired) / float64(s.carts)
	}
	return int(math.Round(allExpired)), int(math.Round(allCarts)), nil
}

// idFraction returns the fraction of the id space that precedes id.
func idFraction(id rules.ID) float64 { return float64(binary.BigEndian.Uint64(id[:])) / math.Exp2(64) }

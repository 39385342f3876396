package stored

import (
	"encoding/binary"
	"math"

	"cartd/cart"
)

// Where there are more carts than are counted, so many are looked at in so many places, evenly strewn among all ids.
const (
	countedCarts = 1024
	sampleSites  = 64
	cartsPerSite = 32
)

// Sample is what a store found among carts that follow one another in the order of their ids.
type Sample struct {
	carts, expired int
	last           cart.ID
}

// Add adds the next cart.
func (s *Sample) Add(id []byte, expired bool) {
	s.carts++
	if expired {
		s.expired++
	}
	copy(s.last[:], id)
}

// Estimate returns about how many carts expired, and how many there are; look returns a sample of at most limit carts whose
// ids come after one. Ids are random but for their first bits, of which a node draws some more often than others do: one
// place would not tell of all.
func Estimate(sample func(after cart.ID, limit int) (Sample, error)) (expired, all int, err error) {
	s, err := sample(cart.ID{}, countedCarts)
	if err != nil || s.carts < countedCarts {
		return s.expired, s.carts, err
	}
	var allExpired, allCarts float64
	for i := range sampleSites {
		after := cart.ID{byte(i * 256 / sampleSites)}
		s, err := sample(after, cartsPerSite)
		if err != nil {
			return 0, 0, err
		}
		if s.carts == 0 {
			continue
		}
		carts, part := float64(s.carts-1), idFraction(s.last)-idFraction(after) // up to the last cart, and not more
		if s.carts < cartsPerSite {
			carts, part = float64(s.carts), 1-idFraction(after)
		}
		estimate := carts / part / sampleSites
		allCarts += estimate
		allExpired += estimate * float64(s.expired) / float64(s.carts)
	}
	return int(math.Round(allExpired)), int(math.Round(allCarts)), nil
}

// share returns what part of all ids comes before one.
func idFraction(id cart.ID) float64 { return float64(binary.BigEndian.Uint64(id[:])) / math.Exp2(64) }

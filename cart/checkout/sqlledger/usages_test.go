package sqlledger_test

import (
	"testing"

	"cartd/cart/hold"
	"cartd/internal/testutil/holdtest"
)

func TestHoldUsages(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		s.Buy(holdtest.Fresh("", shoe(2, 9), holdtest.Of("other")(1, 1)))
		s.Reserve(holdtest.Fresh("", shoe(3, 9)))
		s.FailPayment(s.Reserve(holdtest.Fresh("", holdtest.Of("declined")(1, 1))), 1)
		keys := []hold.Hash{hold.HashOf("sku:SHOE"), hold.HashOf("declined"), hold.HashOf("unused")}
		got, err := s.l.HoldUsages(t.Context(), keys)
		s.Check(err)
		s.Equal("usages", got, map[hold.Hash]hold.Usage{keys[0]: {Sold: 2, Pending: 3}, keys[1]: {}})
	})
}

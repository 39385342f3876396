package shop_test

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/api/shop"
)

// mugs returns n items that each get a line.
func mugs(n int) []client.LineItemAdd {
	items := make([]client.LineItemAdd, n)
	for i := range items {
		items[i] = client.LineItemAdd{SKU: "MUG", Options: map[string]string{"n": strconv.Itoa(i)}}
	}
	return items
}

func (b *browser) addAll(state string, items []client.LineItemAdd) (cart *client.Cart, rejected []shop.RejectedItem, err error) {
	err = b.post(state, func(ctx context.Context, s *shop.Shopper) error {
		cart, rejected, err = s.AddAll(ctx, items)
		return err
	})
	return cart, rejected, err
}

func TestAddAllReportsRejectedItems(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		items := mugs(250)
		items[1] = client.LineItemAdd{SKU: "TYPO"}
		items[2], items[3] = twoRare, twoRare
		items[10] = client.LineItemAdd{SKU: "MUG", Quantity: new(-1)}
		items[100] = client.LineItemAdd{}
		items[101] = client.LineItemAdd{SKU: "MUG", UnitPrice: euros(1)}
		items[102] = client.LineItemAdd{SKU: strings.Repeat("x", 100_000)}
		items[249] = client.LineItemAdd{SKU: "OTHER"}

		b := s.browser()
		page := b.page()
		for range 2 { // the form is submitted twice
			cart, rejected, err := b.addAll(page, items)
			must(err)
			var indexes []int
			for _, r := range rejected {
				indexes = append(indexes, r.Index)
			}
			if want := []int{1, 3, 10, 100, 101, 102, 249}; !slices.Equal(indexes, want) || cart.TotalQuantity != 244 {
				t.Fatalf("got %d units without the items %v, want 244 without %v", cart.TotalQuantity, indexes, want)
			}
			if typo := rejected[0]; typo.Item.SKU != "TYPO" || typo.Problem.Detail != "The product is not in the shop's catalog." {
				t.Errorf("got %+v", typo)
			}
			if rare := rejected[1].Problem; rare.Type != client.ProblemQuantityLimit || *rare.MaxQuantity != 2 {
				t.Errorf("got %+v", rare)
			}
		}
	})
}

func TestAddAllFillsTheCart(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		items := mugs(1100)
		items = append(items, items[0]) // it needs no further line
		cart, rejected, err := s.browser().addAll("", items)
		must(err)
		if cart.TotalQuantity != 1001 || len(rejected) != 100 || rejected[0].Problem.Type != client.ProblemLineLimit {
			t.Errorf("got %d units and %d rejections", cart.TotalQuantity, len(rejected))
		}
		if len(s.requests) > 20 {
			t.Errorf("it took %d requests", len(s.requests))
		}
	})
}

func TestAddAllKeepsRequestsSmall(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		items := mugs(100)
		for _, item := range items {
			item.Options["engraving"] = strings.Repeat("x", 1000)
		}
		cart, rejected, err := s.browser().addAll("", items)
		if err != nil || len(rejected) > 0 || cart.TotalQuantity != 100 {
			t.Errorf("got the rejections %v and error %v", rejected, err)
		}
	})
}

func TestAddAllFindsAnItemThatTheRejectionDoesNotName(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.failIf(func(r *http.Request) bool { return strings.Contains(bodyOf(r), "TEA") }, 422, client.ProblemSizeLimit)
		cart, rejected, err := s.browser().addAll("", slices.Insert(mugs(9), 6, tea))
		if err != nil || len(rejected) != 1 || rejected[0].Index != 6 || cart.TotalQuantity != 9 {
			t.Errorf("got the rejections %v and error %v", rejected, err)
		}
	})
}

func TestAddAllContinuesAfterAnOutage(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.browser()
		page := b.page()
		s.failIf(func(r *http.Request) bool { return strings.Contains(bodyOf(r), `"n":"120"`) }, 503, client.ProblemNotDurable)
		if _, _, err := b.addAll(page, mugs(150)); err == nil {
			t.Fatal("the outage caused no error")
		}
		s.intercept = nil
		cart, _, err := b.addAll(page, mugs(150))
		if err != nil || cart.TotalQuantity != 150 {
			t.Errorf("got %+v and error %v, want 150 units", cart, err)
		}
	})
}

func TestOrderAgain(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		b := s.guest(mug, mug, tea)
		id := b.buy()
		b.do(func(ctx context.Context, s *shop.Shopper) error {
			_, _, err := s.AddAll(ctx, shop.ItemsOf(check(s.Checkout(ctx, id)).LineItems))
			return err
		})
		b.wantLines("MUG=2 TEA=1")

		if cart, _, err := b.addAll("", nil); err != nil || cart.TotalQuantity != 3 {
			t.Errorf("an empty list returned %+v and error %v", cart, err)
		}
	})
}

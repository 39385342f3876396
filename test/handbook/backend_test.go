package handbook

import (
	"context"
	"net/http"
	"sync"
	"testing"

	"cartd/api/client"
	"cartd/api/shop"
	"cartd/internal/testutil/handbook"
	"cartd/test/internal/harness"
)

// newBackEnd returns the shop's endpoints, which use the secret in backend.env, and the paid orders by their order id.
func newBackEnd(t *testing.T, o *handbook.Operator) (handler http.Handler, orders *sync.Map) {
	t.Helper()
	endpoints, err := shop.NewEndpoints(backEndVariable(o, "CARTD_WEBHOOK_SECRET"))
	harness.NoError(t, err)
	orders = new(sync.Map)
	mux := http.NewServeMux()
	mux.Handle("/cartd/quote", endpoints.Quote(func(context.Context, shop.QuoteRequest) (shop.QuoteResponse, error) {
		return shop.QuoteResponse{Adjustments: []shop.Adjustment{{Type: shop.Shipping, Label: "Standard", Amount: harness.ShopShipping}}}, nil
	}))
	mux.Handle("/cartd/payment", endpoints.Payment(func(context.Context, shop.PaymentRequest) (shop.PaymentResponse, error) {
		return shop.PaymentResponse{State: shop.PaymentFailed}, nil
	}))
	mux.Handle("/cartd/webhook", endpoints.Webhook(shop.Webhooks{
		CheckoutCompleted: func(_ context.Context, e shop.Event[client.Checkout]) error {
			if e.Data.OrderID != nil {
				orders.Store(*e.Data.OrderID, e.Data)
			}
			return nil
		},
	}))
	return mux, orders
}

func backEndVariable(o *handbook.Operator, name string) string {
	return o.Start(`. cartd-setup/backend.env; printf %s "$` + name + `"`).Succeeds()
}

package mutation

import (
	"testing"

	"cartd/internal/testutil"
)

// paymentFaults are like checkoutFaults, for the model of the payment endpoint.
var paymentFaults = []fault{
	{
		"no delay after a failed attempt", "cart/checkout/sqlledger/watches.go", "for _, attempt := range attempts {",
		"now = now.Add(-watch.MinInterval)", "kept-money",
	},
	{
		"a watch that ends while its page is open", "internal/engine/payment/check.go", "return k.replies[w.Attempt].State == Failed",
		"if reply.State == Open { return !pending, nil }", "kept-money",
	},
	{
		"an erasure that deletes live watches", "cart/checkout/sqlledger/erase.go", `t.add(Args{"carts": carts, "all":`,
		`t.add(Args{"carts": carts}, "DELETE FROM "+watchesTable+" WHERE checkout IN ("+erasedIDs+")")`, "kept-money",
	},
	{"a nudge that resumes no watch", "internal/engine/payment/settle.go", "wanted := w.Live", "if !w.Live { return false }", "kept-money"},
	{
		"a sale while the payment is processing", "internal/engine/payment/check.go", "givenUp := ",
		"if reply.State == Processing { reply.State = Paid }", "unpaid",
	},
	{
		"an attempt that fails while the endpoint is down", "internal/engine/payment/check.go", "delete(k.replies, call.Attempt)",
		"_ = k.fail(ctx, call.Attempt)", "gave-up",
	},
	{
		"a retry of create", "internal/engine/payment/pay.go", "if err != nil || reply.State == Failed {",
		"if err != nil { reply, err = p.call(ctx, call) }", "created-twice",
	},
	{
		"a refund after any failed sale", "internal/engine/payment/check.go", "if rejection, ok := errors.AsType[*rules.Error](err); ok && rejection.Refund",
		"if err != nil { return k.refund(ctx, w) }", "needless-refund",
	},
	{"a cancellation of the payment that bought", "internal/engine/payment/check.go", "return k.hasState(attempt, checkout.PaymentCompleted)", "attempt = 0", "canceled-order"},
}

// TestPaymentFaultsFitTheSources fails without building anything if the code that a fault is planted in has changed.
func TestPaymentFaultsFitTheSources(t *testing.T) { plantFaults(t, paymentFaults) }

func TestPlantedPaymentFaults(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	expectFound(t, plantFaults(t, paymentFaults).BuildTest("internal/engine/payment"), "TestModel", paymentFaults)
}

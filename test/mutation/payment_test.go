package mutation

import (
	"slices"
	"testing"

	"cartd/internal/testutil"
)

// paymentFaults are like checkoutFaults, for the model of the payment endpoint.
var paymentFaults = []fault{
	{
		"no delay after a failed attempt", "cart/checkout/sqlledger/watches.go", "for _, attempt := range attempts {",
		"now = now.Add(-checkout.MinWatchInterval)", "kept-money",
	},
	{
		"a watch that ends while its page is open", "cart/checkout/payment/check.go", "return k.replies[w.Attempt].State == Failed",
		"if reply.State == Open { return !pending, nil }", "kept-money",
	},
	{
		"an erasure that deletes live watches", "cart/checkout/sqlledger/erase.go", `t.add(Args{"carts": carts, "all":`,
		`t.add(Args{"carts": carts}, "DELETE FROM "+watchesTable+" WHERE checkout IN ("+erasedIDs+")")`, "kept-money",
	},
	{"a nudge that resumes no watch", "cart/checkout/payment/settle.go", "wanted := w.Live", "if !w.Live { return false }", "kept-money"},
	{
		"a sale while the payment is processing", "cart/checkout/payment/check.go", "givenUp := ",
		"if reply.State == Processing { reply.State = Paid }", "unpaid",
	},
	{
		"an attempt that fails while the endpoint is down", "cart/checkout/payment/check.go", "delete(k.replies, call.Attempt)",
		"_ = k.fail(ctx, call.Attempt)", "gave-up",
	},
	{
		"a retry of create", "cart/checkout/payment/pay.go", "if err != nil || reply.State == Failed {",
		"if err != nil { reply, err = p.call(ctx, call) }", "created-twice",
	},
	{
		"a refund after any failed sale", "cart/checkout/payment/check.go", "if rejection, ok := errors.AsType[*rules.Error](err); ok && rejection.Refund",
		"if err != nil { return k.refund(ctx, w) }", "needless-refund",
	},
	{"a cancellation of the payment that bought", "cart/checkout/payment/check.go", "return k.hasState(attempt, checkout.PaymentCompleted)", "attempt = 0", "canceled-order"},
}

// slowPaymentFaults are for the part of the model that takes weeks.
var slowPaymentFaults = []fault{
	{
		"a debit that loses its reservation after a week", "cart/checkout/sqlledger/payment.go", `args["slow_lapsed"] =`,
		"now = now.Add(checkout.SlowPayment - checkout.LatePayment)", "slow-order",
	},
	{"a managed payment that is rejected for its age", "cart/checkout/close.go", "_, managed := c.Watch(attempt)", "attempt = 0", "needless-refund"},
	{
		"a late refund that is not withheld", "cart/checkout/sqlledger/refunds.go", "withheld := ",
		`args["late"] = checkout.Retention.Milliseconds()`, "refunded-order",
	},
	{
		"a second charge that is withheld for its age", "cart/checkout/sqlledger/refunds.go", "withheld := ",
		`args["reviewed"] = int64(0)`, "second-charge",
	},
	{
		"a late sale that ignores its limit", "cart/checkout/sqlledger/close.go", "t.addClaims(s, args, ifUndecided)",
		`args["lapsed"] = int64(0)`, "holds",
	},
	{
		"a payment that blocks other methods", "cart/checkout/payment/check.go", "if err := k.checkouts.FailUnlessProcessing(",
		"return cause", "blocked",
	},
	{
		"a debit that is replaced without a reply", "cart/checkout/payment/check.go", "if err := k.checkouts.FailUnlessProcessing(",
		"return k.fail(ctx, attempt)", "slow-order",
	},
}

var allPaymentFaults = slices.Concat(paymentFaults, slowPaymentFaults)

// TestPaymentFaultsFitTheSources fails without building anything if the code that a fault is planted in has changed.
func TestPaymentFaultsFitTheSources(t *testing.T) { plantFaults(t, allPaymentFaults) }

func TestPlantedPaymentFaults(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	binary := plantFaults(t, allPaymentFaults).BuildTest("cart/checkout/payment")
	expectFound(t, binary, "TestModel", paymentFaults)
	expectFound(t, binary, "TestModelOfWeeks", slowPaymentFaults)
}

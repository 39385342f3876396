package cli

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"

	"cartd/internal/backend"
	"cartd/internal/node"
)

// warnAboutPayments prints a warning if a shop has a payment endpoint but no quote endpoint.
func warnAboutPayments(w io.Writer, c node.Config) {
	if c.Shop.PaymentURL != "" && c.Shop.QuoteURL == "" {
		fmt.Fprintf(w, "warning: --%s is set without --%s, so a shopper can open and pay a checkout without shipping or tax; "+
			"if your back end adds them, make create refuse checkouts that lack its private_metadata\n", paymentURLFlag, quoteURLFlag)
	}
}

// checkPaymentEndpoint returns an error unless the endpoint accepts the action "check", and rejects it with a wrong signature.
func checkPaymentEndpoint(ctx context.Context, o backend.Options) error {
	if err := backend.CheckPayments(ctx, o); err != nil {
		return err
	}
	o.Secrets = func() [][]byte { return [][]byte{[]byte(rand.Text())} }
	err := backend.CheckPayments(ctx, o)
	if err == nil {
		return errors.New("the endpoint accepts a wrong signature, so anyone could cancel or refund payments; verify each request first")
	}
	if failure, ok := errors.AsType[*backend.Error](err); ok && failure.StatusCode/100 == 4 {
		return nil
	}
	return fmt.Errorf("a request with a wrong signature must get a 4xx status, but %w", err)
}

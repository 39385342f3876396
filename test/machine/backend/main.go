//go:build release

// Backend is the shop in the virtual machine. Its shoppers pay every payment at once. It records events as lines of files
// in its working directory.
package main

import (
	"context"
	"errors"
	"log"
	"net/http"
	"os"
	"time"

	"cartd/api/client"
	"cartd/api/shop"
)

func main() {
	endpoints, err := shop.NewEndpoints(os.Getenv("CARTD_WEBHOOK_SECRET"))
	if err != nil {
		log.Fatal(err)
	}
	http.Handle("/cartd/quote", endpoints.Quote(func(context.Context, shop.QuoteRequest) (shop.QuoteResponse, error) {
		return shop.QuoteResponse{}, nil
	}))
	http.Handle("/cartd/payment", endpoints.Payment(pay))
	http.Handle("/cartd/webhook", endpoints.Webhook(shop.Webhooks{
		CheckoutCompleted: func(_ context.Context, e shop.Event[client.Checkout]) error {
			return appendLine("orders", e.Data.ID, os.O_SYNC)
		},
	}))
	http.Handle("/heartbeat", recordWithoutSync("heartbeats"))
	http.Handle("/unsynced", recordWithoutSync("unsynced"))
	server := http.Server{Addr: "127.0.0.1:4000", ReadHeaderTimeout: time.Minute}
	log.Fatal(server.ListenAndServe())
}

func pay(_ context.Context, q shop.PaymentRequest) (shop.PaymentResponse, error) {
	switch q.Action {
	case shop.ActionCreate:
		return shop.PaymentResponse{State: shop.PaymentOpen, Reference: q.CheckoutID, URL: "https://shop.example/bank"}, nil
	case shop.ActionRefund:
		return shop.PaymentResponse{State: shop.PaymentFailed}, appendLine("refunds", q.CheckoutID, os.O_SYNC)
	default:
		return shop.PaymentResponse{State: shop.PaymentPaid}, nil
	}
}

func recordWithoutSync(file string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if err := appendLine(file, "request", 0); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}
}

func appendLine(file, line string, flags int) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_APPEND|flags, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(line + "\n")
	return errors.Join(err, f.Close())
}

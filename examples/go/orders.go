// orders.go

package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"os"
	"path/filepath"

	"cartd/api/client"
	"cartd/api/shop"
)

// ordersDir stands in for a table in your database.
const ordersDir = "orders"

// saveOrder stores a paid order under its checkout's ID, so that a webhook which arrives twice leaves one order.
func saveOrder(_ context.Context, event shop.Event[client.Checkout]) error {
	content, err := json.Marshal(event.Data)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(ordersDir, 0o700); err != nil {
		return err
	}
	draft := filepath.Join(ordersDir, rand.Text()+".draft")
	if err := os.WriteFile(draft, content, 0o600); err != nil {
		return err
	}
	return os.Rename(draft, filepath.Join(ordersDir, event.Data.ID+".json"))
}

// ordersOf returns a customer's orders, or none for a guest.
func ordersOf(customer string) ([]client.Checkout, error) {
	names, err := filepath.Glob(filepath.Join(ordersDir, "*.json"))
	if err != nil || customer == "" {
		return nil, err
	}
	var orders []client.Checkout
	for _, name := range names {
		content, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		var order client.Checkout
		if err := json.Unmarshal(content, &order); err != nil {
			return nil, err
		}
		if order.CustomerID != nil && *order.CustomerID == customer {
			orders = append(orders, order)
		}
	}
	return orders, nil
}

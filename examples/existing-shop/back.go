package main

import (
	"context"
	"errors"
	"strings"

	"github.com/redis/go-redis/v9"

	"cartd/api/client"
)

// noteCurrent records the cart that a visitor uses. Only the way back needs it, because a new guest's cart has no other link to
// the session.
func (m *mover) noteCurrent(ctx context.Context, key string, cart *client.Cart) error {
	if cart.ID == "" {
		return nil
	}
	return m.record(ctx, key, currentField, reference{ID: cart.ID, Context: cart.Context})
}

// moveAllBack returns the carts to the old code. No server may still run the new code. It is safe to repeat.
func (m *mover) moveAllBack(ctx context.Context) error {
	return m.forEach(ctx, recordKeys+"*", func(ctx context.Context, recordKey string) error {
		return m.moveBack(ctx, strings.TrimPrefix(recordKey, recordKeys))
	})
}

// replace overwrites an old cart with the pairs of SKU and quantity in ARGV, and lets the old code change it again. It does nothing
// without the record, because a scan can return a key twice.
var replace = redis.NewScript(`
if redis.call('DEL', KEYS[2]) == 0 then return 0 end
redis.call('DEL', KEYS[1])
for i = 1, #ARGV, 2 do redis.call('HINCRBY', KEYS[1], ARGV[i], ARGV[i+1]) end
return 1`)

func (m *mover) moveBack(ctx context.Context, key string) error {
	carts, err := m.cartsOf(ctx, key)
	if err != nil {
		return err
	}

	var lines []any
	for id, seen := range carts {
		cart, err := m.backEnd.GetCart(ctx, id, client.Seen(seen)) // with the context, a delayed cart is an error instead of a 404
		switch {
		case isGone(err), client.ProblemTypeOf(err) == client.ProblemCartMerged:
			continue
		case err != nil:
			return err
		}

		for _, line := range cart.LineItems {
			lines = append(lines, line.SKU, line.Quantity)
		}
	}
	return replace.Run(ctx, m.redis, []string{key, recordKeys + key}, lines...).Err()
}

// cartsOf returns the latest context of each cart that has replaced an old one, by the cart's ID. There are two if a guest got a cart
// before the old one was moved.
func (m *mover) cartsOf(ctx context.Context, key string) (map[string]string, error) {
	carts := make(map[string]string)
	hasRecord, err := m.redis.Exists(ctx, recordKeys+key).Result()
	if hasRecord == 0 {
		return carts, err
	}

	if strings.HasPrefix(key, customerKeys) { // the record may lack a cart that a login has filled
		own, err := m.targetOf(ctx, key)
		if err != nil {
			return nil, err
		}
		carts[own.ID] = ""
	}

	moved, err := m.move(ctx, key) // the move may have been interrupted
	if err != nil {
		return nil, err
	}
	if moved != nil {
		carts[moved.ID] = moved.Context
	}

	var current reference
	switch err := m.redis.HGet(ctx, recordKeys+key, currentField).Scan(&current); {
	case err == nil:
		carts[current.ID] = current.Context
	case !errors.Is(err, redis.Nil):
		return nil, err
	}
	return carts, nil
}

package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"cartd/api/client"
	"cartd/api/shop"
)

// An old cart is a Redis hash from SKU to quantity. These are the prefixes of its key.
const (
	guestKeys    = "cart:s:" // before the session's ID
	customerKeys = "cart:u:" // before the customer's ID
)

// A cart's record is the hash with this prefix before the cart's key. While it exists, the old code must not use the cart.
const recordKeys = "moved:"

// The fields of a record. All but the first hold a reference.
const (
	frozenField  = "frozen"
	targetField  = "target"  // the cart that gets the old lines
	doneField    = "done"    // the same, once it has them all
	currentField = "current" // the cart that the visitor used last
)

// A reference names a cart in cartd.
type reference struct {
	ID      string `json:"id"`
	Token   string `json:"token,omitempty"`
	Context string `json:"context,omitempty"`
}

func (r reference) MarshalBinary() ([]byte, error)  { return json.Marshal(r) }
func (r *reference) UnmarshalBinary(b []byte) error { return json.Unmarshal(b, r) }

// A mover moves carts between Redis and cartd while shoppers use them.
type mover struct {
	redis   *redis.Client
	backEnd *client.BackEnd
}

// freeze returns nil if there is no old cart. Otherwise it stops the old code's writes, and returns the record's field done, or "".
var freeze = redis.NewScript(`
if redis.call('EXISTS', KEYS[1]) == 0 then return false end
redis.call('HSET', KEYS[2], ARGV[1], 1)
return redis.call('HGET', KEYS[2], ARGV[2]) or ''`)

// move returns the cart that has an old cart's lines, and moves them first if necessary. It returns nil if there is no old cart.
// Several servers and jobs may move the same cart at once, in any region.
func (m *mover) move(ctx context.Context, key string) (*reference, error) {
	done, err := freeze.Run(ctx, m.redis, []string{key, recordKeys + key}, frozenField, doneField).Text()
	switch {
	case errors.Is(err, redis.Nil):
		return nil, nil
	case err != nil:
		return nil, err
	case done != "":
		moved := new(reference)
		return moved, moved.UnmarshalBinary([]byte(done))
	}

	target, err := m.targetOf(ctx, key)
	if err != nil {
		return nil, err
	}
	adds, err := m.addsOf(ctx, key)
	if err != nil {
		return nil, err
	}
	for batch := range slices.Chunk(adds, 100) {
		if err := m.apply(ctx, key, target, batch); err != nil {
			return nil, err
		}
	}
	return target, m.record(ctx, key, doneField, *target)
}

// targetOf returns the cart that gets an old cart's lines.
func (m *mover) targetOf(ctx context.Context, key string) (*reference, error) {
	if customer, ok := strings.CutPrefix(key, customerKeys); ok {
		cart, err := m.backEnd.ForCustomer(customer).GetMyCart(ctx, currency)
		if err != nil {
			return nil, err
		}
		return &reference{ID: cart.ID}, nil
	}

	// A creation is not idempotent, so the cart starts empty, and the first one in the record wins. A spare one just expires.
	created, err := m.backEnd.CreateCart(ctx, client.CartCreate{Currency: currency})
	if err != nil {
		return nil, err
	}
	target := &reference{ID: created.ID, Token: created.Token, Context: created.Context}
	if err := m.redis.HSetNX(ctx, recordKeys+key, targetField, target).Err(); err != nil {
		return nil, err
	}
	return target, m.redis.HGet(ctx, recordKeys+key, targetField).Scan(target)
}

// addsOf returns an add for each line of an old cart. It has no price, because cartd would never update that.
func (m *mover) addsOf(ctx context.Context, key string) (adds []client.Operation, _ error) {
	lines, err := m.redis.HGetAll(ctx, key).Result()
	if err != nil {
		return nil, err
	}

	for _, sku := range slices.Sorted(maps.Keys(lines)) {
		quantity, _ := strconv.Atoi(lines[sku]) // cartd rejects 0, and apply logs that
		hash := sha256.Sum256([]byte(key + "\x00" + sku))
		id := uuid.UUID(hash[:16]).String() // the same for every mover, so the add counts once
		adds = append(adds, client.Operation{Type: client.OperationTypeAdd, SKU: &sku, Quantity: &quantity, OperationID: &id})
	}
	return adds, nil
}

// apply sends adds with the shop's own rights, so that sold-out and withdrawn products stay in the cart. It updates target's context.
func (m *mover) apply(ctx context.Context, key string, target *reference, adds []client.Operation) error {
	editors := []client.RequestEditorFn{client.Seen(target.Context)}
	if customer, ok := strings.CutPrefix(key, customerKeys); ok {
		editors = append(editors, client.Header("Cart-Customer", customer)) // the first add creates the cart
	}

	result, err := m.backEnd.ApplyOperations(ctx, target.ID, client.OperationBatch{Operations: adds}, editors...)
	switch problem := shop.Rejection(err); {
	case err == nil:
		target.Context = result.Cart.Context
		return nil
	case problem == nil || problem.Status != http.StatusUnprocessableEntity:
		return err
	case len(adds) == 1:
		log.Printf("the line %q of the cart %s was not moved: %v", *adds[0].SKU, target.ID, err)
		return nil
	}

	// One invalid line rejects its whole batch.
	for one := range slices.Chunk(adds, 1) {
		if err := m.apply(ctx, key, target, one); err != nil {
			return err
		}
	}
	return nil
}

// These are as long as cartd keeps an unused cart.
const guestLifetime, customerLifetime = 30 * 24 * time.Hour, 90 * 24 * time.Hour

// record sets a field of an old cart's record. The old cart expires with its record, or it would be moved again.
func (m *mover) record(ctx context.Context, key, field string, value any) error {
	lifetime := guestLifetime
	if strings.HasPrefix(key, customerKeys) {
		lifetime = customerLifetime
	}

	_, err := m.redis.TxPipelined(ctx, func(p redis.Pipeliner) error {
		p.HSet(ctx, recordKeys+key, field, value)
		p.Expire(ctx, key, lifetime)
		p.Expire(ctx, recordKeys+key, lifetime)
		return nil
	})
	return err
}

// moveAll moves the carts that no visitor has used yet. It is safe to repeat.
func (m *mover) moveAll(ctx context.Context) error {
	return m.forEach(ctx, "cart:[su]:*", func(ctx context.Context, key string) error {
		_, err := m.move(ctx, key)
		return err
	})
}

// forEach calls do for the keys that match a pattern, several at a time, until a call fails.
func (m *mover) forEach(ctx context.Context, pattern string, do func(ctx context.Context, key string) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(16)

	n := 0
	keys := m.redis.Scan(ctx, 0, pattern, 1000).Iterator()
	for key := range keys.Vals(ctx) {
		group.Go(func() error { return do(ctx, key) })
		n++
	}

	if err := cmp.Or(group.Wait(), keys.Err()); err != nil {
		return fmt.Errorf("stopped early; run the command again: %w", err)
	}
	log.Printf("finished %d carts", n)
	return nil
}

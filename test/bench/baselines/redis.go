package main

import (
	"context"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// A cart is a hash. It has a currency field and, for each line, fields named by one of these prefixes and the SKU.
const (
	quantityPrefix = "q:"
	titlePrefix    = "t:"
	pricePrefix    = "p:"
)

// addScript adds to a cart if the cart exists. Its arguments are the lifetime, a field and its increment, and then
// field-value pairs to set.
const addScript = `
if redis.call('EXPIRE', KEYS[1], ARGV[1]) == 0 then return 0 end
if #ARGV > 3 then redis.call('HSET', KEYS[1], unpack(ARGV, 4)) end
return redis.call('HINCRBY', KEYS[1], ARGV[2], ARGV[3])`

const maxPipeline = 256 // requests

// redisStore sends concurrent requests as one pipeline. They then share system calls and the fsync, just as
// cartd's requests share a commit or a frame.
type redisStore struct {
	client   *redis.Client
	addSHA   string
	requests chan *redisRequest
}

// redisRequest is a read of a cart, preceded by zero or more commands that change it.
type redisRequest struct {
	id     string
	writes [][]any
	fields *redis.MapStringStringCmd
	done   chan error
}

func openRedis(ctx context.Context, socket string) (store, error) {
	client := redis.NewClient(&redis.Options{Network: "unix", Addr: socket, Protocol: 2, MaxRetries: -1}) // a retry could add twice
	sha, err := client.ScriptLoad(ctx, addScript).Result()
	if err != nil {
		return nil, err
	}
	s := &redisStore{client, sha, make(chan *redisRequest, maxPipeline)}
	go s.pipeline(ctx)
	return s, nil
}

func (s *redisStore) create(_ context.Context, c cart) (cart, error) {
	writes := [][]any{{"MULTI"}, {"HSET", c.ID, "currency", c.Currency}, {"EXPIRE", c.ID, int(lifetime / time.Second)}}
	for _, l := range c.Lines {
		writes = append(writes, s.addCommand(c.ID, l))
	}
	return s.readAfter(c.ID, append(writes, []any{"EXEC"})...)
}

func (s *redisStore) read(_ context.Context, id string) (cart, error) { return s.readAfter(id) }

func (s *redisStore) add(_ context.Context, id string, l line) (cart, error) {
	return s.readAfter(id, s.addCommand(id, l))
}

func (s *redisStore) addCommand(id string, l line) []any {
	command := []any{"EVALSHA", s.addSHA, 1, id, int(lifetime / time.Second), quantityPrefix + l.SKU, l.Quantity}
	if l.Title != nil {
		command = append(command, titlePrefix+l.SKU, *l.Title)
	}
	if l.UnitPrice != nil {
		command = append(command, pricePrefix+l.SKU, l.UnitPrice.Amount)
	}
	return command
}

func (s *redisStore) readAfter(id string, writes ...[]any) (cart, error) {
	r := &redisRequest{id: id, writes: writes, done: make(chan error, 1)}
	s.requests <- r
	if err := <-r.done; err != nil {
		return cart{}, err
	}
	return cartOfHash(id, r.fields.Val())
}

func (s *redisStore) pipeline(ctx context.Context) {
	var batch []*redisRequest
	for first := range s.requests {
		runtime.Gosched() // runnable goroutines may add requests to this pipeline
		batch = append(batch[:0], first)
		for range len(s.requests) {
			batch = append(batch, <-s.requests)
		}
		err := s.execute(ctx, batch)
		for _, r := range batch {
			r.done <- err
		}
	}
}

func (s *redisStore) execute(ctx context.Context, batch []*redisRequest) error {
	p := s.client.Pipeline()
	for _, r := range batch {
		for _, command := range r.writes {
			p.Do(ctx, command...)
		}
		r.fields = p.HGetAll(ctx, r.id)
	}
	_, err := p.Exec(ctx)
	return err
}

func cartOfHash(id string, fields map[string]string) (c cart, err error) {
	c = cart{ID: id, Currency: fields["currency"], Lines: make([]line, 0, len(fields)/3)}
	for field, quantity := range fields {
		sku, found := strings.CutPrefix(field, quantityPrefix)
		if !found {
			continue
		}
		l := line{SKU: sku}
		l.Quantity, err = strconv.ParseInt(quantity, 10, 64)
		if err != nil {
			return cart{}, err
		}
		if title, found := fields[titlePrefix+sku]; found {
			l.Title = &title
		}
		if price, found := fields[pricePrefix+sku]; found {
			l.UnitPrice = new(money)
			l.UnitPrice.Amount, err = strconv.ParseInt(price, 10, 64)
			if err != nil {
				return cart{}, err
			}
		}
		c.Lines = append(c.Lines, l)
	}
	return c, nil
}

// Shop adds cartd to a shop that has its own sessions and checkout, and had its carts in Redis.
//
// Usage:
//
//	shop serve      serve carts and orders
//	shop move       move all carts from Redis to cartd
//	shop back       move them back
//	shop warehouse  keep a copy of all carts in PostgreSQL
package main

import (
	"context"
	"errors"
	"log"
	"os"

	"github.com/redis/go-redis/v9"

	"cartd/api/client"
)

const currency = "EUR"

var errUsage = errors.New("usage: shop serve|move|back|warehouse")

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) != 1 {
		return errUsage
	}
	backEnd, err := client.NewBackEnd(os.Getenv("CARTD_URL"), os.Getenv("CARTD_API_KEY"))
	if err != nil {
		return err
	}
	if args[0] == "warehouse" {
		return runWarehouse(ctx, backEnd, os.Getenv("WAREHOUSE_DATABASE"))
	}

	options, err := redis.ParseURL(os.Getenv("REDIS_URL"))
	if err != nil {
		return errors.New("set REDIS_URL, such as redis://127.0.0.1:6379")
	}
	m := &mover{redis: redis.NewClient(options), backEnd: backEnd}

	switch args[0] {
	case "serve":
		return serve(m, os.Getenv("SHOP_LISTEN"), os.Getenv("SHOP_URL"))
	case "move":
		return m.moveAll(ctx)
	case "back":
		return m.moveAllBack(ctx)
	}
	return errUsage
}

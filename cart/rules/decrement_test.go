package rules

import (
	"fmt"
	"testing"

	"cartd/crdt"
)

// withAndWithoutKey runs a test twice, because a decrement without an idempotency key can become a removal.
func withAndWithoutKey(t *testing.T, name string, test func(t *testing.T, key string)) {
	for _, key := range []string{"", "minus"} {
		t.Run(fmt.Sprintf("%s/key=%s", name, key), func(t *testing.T) { test(t, key) })
	}
}

// subtract sends one request with a decrement of line A for each quantity.
func (c *client) subtract(seen *Context, key string, quantities ...int64) {
	c.t.Helper()
	q := Request{Context: seen, Key: key}
	for _, n := range quantities {
		q.Steps = append(q.Steps, Step{Command: decrement("A", n)})
	}
	c.request(q)
}

func TestDecrementAfterUnseenWrites(t *testing.T) {
	for name, test := range map[string]struct {
		unseen     []Command // after the caller saw 2 units
		decrements []int64
		want       string
	}{
		"a set":                       {[]Command{setN("A", 5)}, []int64{1}, "A=4"},
		"two sets":                    {[]Command{setN("A", 5), setN("A", 7)}, []int64{1}, "A=6"},
		"a set and an add":            {[]Command{setN("A", 5), addN("A", 2)}, []int64{1}, "A=6"},
		"a set and a decrement":       {[]Command{setN("A", 5), decrement("A", 1)}, []int64{1}, "A=3"},
		"a removal and a set":         {[]Command{remove("A"), setN("A", 5)}, []int64{1}, "A=4"},
		"two decrements in a batch":   {[]Command{setN("A", 5)}, []int64{1, 1}, "A=3"},
		"a set of one stays":          {[]Command{setN("A", 1)}, []int64{1}, "A=1"},
		"a set keeps one unit":        {[]Command{setN("A", 5)}, []int64{9}, "A=1"},
		"a batch leaves one unit":     {[]Command{setN("A", 2)}, []int64{1, 1}, "A=1"},
		"an add beside the set stays": {[]Command{setN("A", 2), addN("A", 3)}, []int64{9, 9}, "A=4"},
		"a removal":                   {[]Command{remove("A")}, []int64{1}, ""},
		"a set and a removal":         {[]Command{setN("A", 5), remove("A")}, []int64{1}, ""},
		"a removal and an add":        {[]Command{remove("A"), addN("A", 3)}, []int64{1}, "A=3"},
		"an add":                      {[]Command{addN("A", 3)}, []int64{9}, "A=3"},
		"a set of another line":       {[]Command{setN("B", 5)}, []int64{9}, "B=5"},
	} {
		withAndWithoutKey(t, name, func(t *testing.T, key string) {
			c := create(t, shop{}, addN("A", 2))
			seen := c.contextOf(c.state)
			c.do(test.unseen...)

			c.subtract(seen, key, test.decrements...)
			c.want(test.want)
		})
	}
}

func TestDecrementOfASeenSetRemovesTheLine(t *testing.T) {
	withAndWithoutKey(t, "all units", func(t *testing.T, key string) {
		c := create(t, shop{}, setN("A", 5))
		c.subtract(c.contextOf(c.state), key, 5)
		c.want("")
	})
}

func TestDecrementOfAnUnseenSetKeepsEarlierDecrements(t *testing.T) {
	withAndWithoutKey(t, "second tap", func(t *testing.T, key string) {
		here := create(t, shop{}, addN("A", 4))
		there := clientOf(t, here.shop, here.state)
		there.do(setN("A", 9))
		here.do(decrement("A", 1))
		seen := here.contextOf(here.state)
		here.state = crdt.Join(here.state, there.state)

		here.subtract(seen, key, 1)
		here.want("A=7")
	})
}

func TestRetriedDecrementOfAnUnseenSetCountsOnce(t *testing.T) {
	here := create(t, shop{}, addN("A", 2))
	seen := here.contextOf(here.state)
	unaware := clientOf(t, here.shop, here.state)
	here.do(setN("A", 5))
	aware := clientOf(t, here.shop, here.state)

	for _, node := range []*client{here, here, aware, unaware} {
		node.subtract(seen, "minus", 1)
		here.state = crdt.Join(here.state, node.state)
		here.want("A=4")
	}
}

// If a retry subtracted less than the copy that the caller saw, the line has unseen units without a set.
func TestUnseenRetryIsNotTakenForASet(t *testing.T) {
	here := create(t, shop{}, addN("A", 1))
	there := clientOf(t, here.shop, here.state)
	there.replica = here.replica - 1 // its copy counts
	here.do(addN("A", 3))
	here.subtract(nil, "retried", 4)
	seen := here.contextOf(here.state)
	there.subtract(nil, "retried", 4)
	here.state = crdt.Join(here.state, there.state)
	here.want("A=3")

	here.subtract(seen, "minus", 1)
	here.want("A=3")
}

func TestStaleDecrementAndASale(t *testing.T) {
	for want, later := range map[string]Command{"A=4": setN("A", 5), "A=5": addN("A", 5)} {
		withAndWithoutKey(t, fmt.Sprintf("%T after the sale", later), func(t *testing.T, key string) {
			c := create(t, shop{}, addAt("A", 2, 100))
			seen := c.contextOf(c.state)
			c.sell(c.offered(seen, 2))
			c.do(later)

			c.subtract(seen, key, 1)
			c.want(want)
		})
	}

	withAndWithoutKey(t, "during the sale of the set", func(t *testing.T, key string) {
		c := create(t, shop{}, addAt("A", 2, 100))
		seen := c.contextOf(c.state)
		c.do(setN("A", 5))
		claim := c.offered(c.contextOf(c.state), 5)

		c.subtract(seen, key, 1)
		c.do(addN("A", 3))
		c.want("A=7")

		c.sell(claim)
		c.want("A=3")
	})
}

func TestStaleDecrementAndALogin(t *testing.T) {
	withAndWithoutKey(t, "of the customer's set", func(t *testing.T, key string) {
		guest, customer, _ := beforeLogin(t)
		customer.do(addN("A", 2))
		seen := customer.contextOf(customer.state)
		customer.do(setN("A", 5))
		guest.do(addN("A", 3))
		customer.merge(guest)

		customer.subtract(seen, key, 9)
		customer.want("A=4")
	})

	withAndWithoutKey(t, "of the guest's set", func(t *testing.T, key string) {
		guest, customer, _ := beforeLogin(t)
		guest.do(addN("A", 2))
		seen := guest.contextOf(guest.state)
		guest.do(setN("A", 5))
		customer.do(setN("A", 3))
		customer.merge(guest)

		guest.subtract(seen, key, 1)
		customer.merge(guest)
		customer.want("A=7")
	})

	withAndWithoutKey(t, "of seen units beside the guest's set", func(t *testing.T, key string) {
		guest, customer, _ := beforeLogin(t)
		customer.do(addN("A", 2))
		seen := customer.contextOf(customer.state)
		guest.do(setN("A", 5))
		customer.merge(guest)

		customer.subtract(seen, key, 9)
		customer.want("A=5")
	})
}

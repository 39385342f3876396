package rules

import "testing"

func TestIfAbsent(t *testing.T) {
	c := create(t, shop{}, addN("A", 1))
	put := Request{Key: "k", IfAbsent: true, Steps: stepsOf([]Command{PutCode{"X"}})}
	wantReplayed(t, c.request(put), false)
	wantReplayed(t, c.request(put), true)
	for _, there := range []Command{PutCode{"X"}, RemoveCode{"X"}, Clear{}, addN("B", 1)} {
		_, err := c.try(Request{IfAbsent: true, Steps: stepsOf([]Command{PutCode{"Y"}, there})})
		wantReason(t, err, PreconditionFailed)
	}
	_, err := c.try(Request{IfAbsent: true, Steps: stepsOf([]Command{Remove{LineRef{SKU: "B", Required: true}}})})
	wantReason(t, err, LineNotFound)
	c.want("A=1")
}

func TestIfNoneMatch(t *testing.T) {
	c := create(t, shop{})
	q := Request{Key: "k", IfNoneMatch: []uint64{1, Version(c.read())}, Steps: stepsOf([]Command{addN("A", 1)})}
	_, err := c.try(q)
	wantReason(t, err, PreconditionFailed)
	c.do(addN("B", 1))
	wantReplayed(t, c.request(q), false)
	q.IfNoneMatch = []uint64{Version(c.read())}
	wantReplayed(t, c.request(q), true)
	c.want("B=1 A=1")
}

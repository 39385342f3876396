package replication

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"
)

// noCarts is a Carts stub that accepts every payload and stores nothing.
type noCarts struct{ Carts }

func (noCarts) Deliver(uint64, [16]byte, []byte) (held, needsState bool) { return true, false }
func (noCarts) Seeded() (none [Slots / 64]uint64)                        { return none }
func (noCarts) Keep(_, _ [Slots / 64]uint64)                             {}

func benchCore(b *testing.B, self, peers int) *Core {
	c := NewCore(CoreOptions{
		Self: memberOf(uint64(self)), Carts: noCarts{}, Replicas: 3, Tolerate: 1, Logger: slog.New(slog.DiscardHandler),
		Now: time.Now, Rand: rand.New(rand.NewPCG(1, 1)),
		Spawn: func(uint64, func(context.Context)) {}, Wake: func(uint64) {},
	})
	for start := 1; start <= peers+1; start++ {
		if start == self {
			continue
		}
		if err := c.Up(memberOf(uint64(start)), MaxWire); err != nil {
			b.Fatal(err)
		}
	}
	return c
}

// BenchmarkPlacement measures computing the owners of all slots among 24 nodes, as happens when a node joins or leaves.
func BenchmarkPlacement(b *testing.B) {
	for _, zones := range []int{0, 3} {
		b.Run(map[int]string{0: "no zones", 3: "3 zones"}[zones], func(b *testing.B) {
			at := placement{sites: someSites(24, zones)}
			b.ReportAllocs()
			for b.Loop() {
				at.choose(3)
			}
		})
	}
	b.Run("up and down", func(b *testing.B) {
		c := benchCore(b, 1, 23)
		b.ReportAllocs()
		for b.Loop() {
			c.Down(24, nil)
			if err := c.Up(memberOf(24), MaxWire); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// BenchmarkForward measures choosing the node that serves a request, which should not depend on the region's size.
func BenchmarkForward(b *testing.B) {
	for _, nodes := range []int{3, 12, 48} {
		b.Run(strconv.Itoa(nodes), func(b *testing.B) {
			c := benchCore(b, 1, nodes-1)
			heartbeat := appendHeader(nil, &header{clock: uint64(time.Now().UnixMilli())})
			for peer := 2; peer <= nodes; peer++ {
				if err := c.Receive(uint64(peer), heartbeat); err != nil {
					b.Fatal(err)
				}
			}
			for n := 0; b.Loop(); n++ {
				c.Forward(cartID(n), func(Member) bool { return true })
			}
		})
	}
}

// BenchmarkSend measures the author's cost per peer of sending a 41-byte delta to two peers, including their
// acknowledgements.
func BenchmarkSend(b *testing.B) {
	for _, batch := range []int{1, 32} {
		b.Run(map[int]string{1: "alone", 32: "in frames of 32"}[batch], func(b *testing.B) {
			c := benchCore(b, 1, 2)
			payload := make([]byte, 41)
			acks := 0
			held := func(uint64) { acks++ }
			var frame, ack []byte
			var seq uint64
			b.ReportAllocs()
			for n := 0; b.Loop(); n++ {
				c.Replicate(cartID(n), payload, held)
				if n%batch != batch-1 {
					continue
				}
				seq++
				ack = appendHeader(ack[:0], &header{ack: seq})
				for peer := range uint64(2) {
					frame, _ = c.Next(peer+2, frame[:0])
					if err := c.Receive(peer+2, ack); err != nil {
						b.Fatal(err)
					}
				}
			}
			if acks < 2*(b.N-batch) {
				b.Fatalf("only %d of %d deltas were acknowledged", acks, 2*b.N)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(2*b.N), "ns/delta/peer")
		})
	}
}

// BenchmarkReceive measures the cost of receiving and acknowledging a 41-byte delta.
func BenchmarkReceive(b *testing.B) {
	for _, batch := range []int{1, 32} {
		b.Run(map[int]string{1: "alone", 32: "in frames of 32"}[batch], func(b *testing.B) {
			c := benchCore(b, 2, 1)
			items := make([]item, batch)
			for i := range items {
				items[i] = item{kind: kindDelta, id: cartID(i), body: make([]byte, 41)}
			}
			body := encodeFrame(header{}, items)[len(appendHeader(nil, &header{})):]
			var frame, ack []byte
			var seq uint64
			b.ReportAllocs()
			for n := 0; b.Loop(); n++ {
				if n%batch != 0 {
					continue
				}
				seq++
				frame = append(appendHeader(frame[:0], &header{seq: seq, acked: seq}), body...)
				if err := c.Receive(1, frame); err != nil {
					b.Fatal(err)
				}
				ack, _ = c.Next(1, ack[:0])
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N), "ns/delta")
		})
	}
}

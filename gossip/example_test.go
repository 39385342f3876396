package gossip_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"cartd/gossip"
	"cartd/gossip/replication"
)

// noCarts stands in for the application. It implements the methods of [replication.Carts] that a cluster without carts calls.
type noCarts struct{ replication.Carts }

func (noCarts) Keep(_, _ [replication.Slots / 64]uint64)          {}
func (noCarts) Seeded() (slots [replication.Slots / 64]uint64)    { return slots }
func (noCarts) Digests() *[replication.Slots]uint64               { return new([replication.Slots]uint64) }
func (noCarts) EachVersion([16]byte, func([16]byte, uint64) bool) {}
func (noCarts) EachUnsaved([16]byte, func([16]byte, uint64) bool) {}
func (noCarts) Lost(uint64)                                       {}

// Two nodes with the same cluster key form a region. The second uses the first as its seed.
func Example() {
	keys, err := gossip.NewKeyring(gossip.GenerateKey())
	if err != nil {
		log.Fatal(err)
	}
	start := func(zone string, seeds ...string) *gossip.Node {
		node, err := gossip.New(gossip.Options{
			Member:       replication.Member{Region: "eu", Zone: zone},
			Keys:         keys,
			GossipListen: "127.0.0.1:0",
			LinkListen:   "127.0.0.1:0",
			Join:         seeds,
			Carts:        noCarts{},
		})
		if err != nil {
			log.Fatal(err)
		}
		if err := node.Start(context.Background()); err != nil {
			log.Fatal(err)
		}
		return node
	}
	first := start("eu-a")
	second := start("eu-b", first.Status().Self.GossipAddr)

	// Nodes join in the background.
	for len(first.Status().Members) == 0 {
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Println("found a member in zone", first.Status().Members[0].Zone)

	for _, node := range []*gossip.Node{second, first} {
		if err := node.Stop(context.Background()); err != nil {
			log.Fatal(err)
		}
	}

	// Output: found a member in zone eu-b
}

// During a key rotation, a key file lists the key in use first, followed by the other accepted keys.
func ExampleParseKeyring() {
	current, previous := gossip.GenerateKey(), gossip.GenerateKey()
	keys, err := gossip.ParseKeyring("# cluster keys\n" + current.Text() + "\n" + previous.Text() + "\n")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("uses the current key:", keys.Fingerprints()[0] == current.Fingerprint())
	fmt.Println("accepts the previous key:", keys.Has(previous.Fingerprint()))
	fmt.Println("a key prints as", current)

	// Output:
	// uses the current key: true
	// accepts the previous key: true
	// a key prints as [cluster key]
}

package cart

import (
	"iter"

	"cartd/cart/rules"
	"cartd/internal/base/slots"
)

// slotsPerShard is the number of slots in a shard. The first 8 bits of a cart id select its shard, and the first 12 its
// slot.
const slotsPerShard = slots.Count / shards

func slotInShard(id rules.ID) int { return slots.Of(id) % slotsPerShard }

func slotBit(id rules.ID) shardSlots { return 1 << slotInShard(id) }

// lastOf returns the largest id in a slot.
func lastOf(slot int) rules.ID { return slots.Into(rules.LastID, slot) }

// shardSlots is a bit set of the slots of one shard.
type shardSlots uint16

const allOfShard = ^shardSlots(0)

func (set shardSlots) has(id rules.ID) bool { return set&slotBit(id) != 0 }

// all iterates over the set's slots, numbered within their shard.
func (set shardSlots) all() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i := range slotsPerShard {
			if set>>i&1 != 0 && !yield(i) {
				return
			}
		}
	}
}

// slotSet is a bit set of all slots.
type slotSet [slots.Count / 64]uint64

const shardsPerWord = 64 / slotsPerShard

func (set *slotSet) has(slot int) bool { return set[slot/64]>>(slot%64)&1 != 0 }

func (set *slotSet) ofShard(i int) shardSlots {
	return shardSlots(set[i/shardsPerWord] >> (i % shardsPerWord * slotsPerShard))
}

func (set *slotSet) addShard(i int, of shardSlots) {
	set[i/shardsPerWord] |= uint64(of) << (i % shardsPerWord * slotsPerShard)
}

// run returns the first and last slot of the next run in the set, starting at from. A run may contain gaps of up to gap
// slots. If there is none, first is slots.Count.
func (set *slotSet) run(from, gap int) (first, last int) {
	for first = from; first < slots.Count && !set.has(first); {
		first++
	}
	last = first
	for i := first + 1; i < slots.Count && i <= last+gap+1; i++ {
		if set.has(i) {
			last = i
		}
	}
	return first, last
}

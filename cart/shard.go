package cart

import (
	"maps"
	"slices"
	"sync"

	"cartd/crdt"
)

// shard is a part of the carts. Who has its lock only tries for that of a resident; who has a
// resident's may take the shard's.
type shard struct {
	service *Service

	mu        sync.Mutex
	carts     map[ID]*resident
	loads     map[ID]*load      // under way
	fragments map[ID]*fragments // of carts that are not resident, and what a resident one still lacks the base of
	versions  map[ID]uint64     // of every cart that is known of; nil in a node that is alone
	doubtful  map[ID]uint64     // of those that are not in memory, and differed from what was stored when that was last read
	digests   [slotsPerShard]uint64
	retained  [generations]generation

	own      shardSlots       // of which this node gets all changes
	handover shardSlots       // that it keeps beside these, until their owners have them
	recent   [2]shardSlots    // others, for which something came since the last tick, and since the one before
	reading  shardSlots       // own ones that are being read from the store
	seeded   shardSlots       // own ones of which versions tells of all that is stored
	sound    shardSlots       // own ones of which the store has nothing that is not safe, but what is in memory
	visitors map[ID]*resident // those that were not told of all changes

	followed map[ID]*news          // carts that somebody follows
	merged   map[ID]crdt.Timestamp // guests' carts that went into customers', and when they expire
}

const shards = 256

func (s *Service) shard(id ID) *shard { return &s.shards[id[0]] }

func (sh *shard) get(id ID) *resident {
	r, _ := sh.find(id)
	return r
}

// find returns the resident cart of id, or nil, and whether it is a visitor.
func (sh *shard) find(id ID) (r *resident, visitor bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.carts[id], sh.visitors[id] != nil
}

// owns reports whether this node owns a cart.
func (sh *shard) owns(id ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.own.has(id)
}

// remove makes a cart not resident. It is locked, and so is the shard.
func (sh *shard) remove(r *resident) {
	sh.retainResident(r)
	r.phase = evicted
	delete(sh.carts, r.id)
	if r.shifted != 0 {
		sh.versions[r.id] ^= r.shifted
	}
	delete(sh.visitors, r.id)
	sh.lapse(r.id)
	sh.service.memory.Add(-r.size)
	sh.service.residents.Add(-1)
}

// residents returns the carts in memory, none of them locked.
func (sh *shard) residents() []*resident {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return slices.AppendSeq(make([]*resident, 0, len(sh.carts)), maps.Values(sh.carts))
}

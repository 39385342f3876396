package cart

import (
	"encoding/base64"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	// feedFormat is the first byte of a cursor. Every format must end with the checksum, so that a node can tell a later
	// release's cursor from a damaged one.
	feedFormat       = 1
	feedChecksumSize = 8

	// MaxFeedCursor is the length of the longest cursor of [Service.Changes]. A usual one has a few hundred characters.
	MaxFeedCursor = 22_000

	// maxFeedEntries bounds the work for a cursor that a client has made up. No commit is that large.
	maxFeedEntries = 1 << 16
)

// feedCursor is a consumer's progress. It is encoded as its feedHead, its position and a checksum, in base64.
type feedCursor struct {
	feedHead
	position store.LogPosition
}

// feedHead is the part of a feedCursor that has a fixed size.
type feedHead struct {
	Format uint8
	Server int64    // see [store.LogPage]
	Passed rules.ID // the pass continues after this id; [rules.LastID] once it has ended

	// A position cannot lie within a commit, which may have more carts than a page. The same entries are then read again.
	Done    uint32 // how many of their carts were returned
	Entries uint32 // their number
	Hash    uint64 // of the entries; it differs if a late commit has come before them
}

// newFeedCursor returns the cursor at the start of a pass, without a position.
func newFeedCursor(server int64) feedCursor {
	return feedCursor{feedHead: feedHead{Format: feedFormat, Server: server}}
}

func (c *feedCursor) inPass() bool { return c.Passed != rules.LastID }

// entriesToRead returns the number of log entries for a page of up to limit carts.
func (c *feedCursor) entriesToRead(limit int) int {
	if c.Done > 0 {
		return int(min(c.Entries, maxFeedEntries))
	}
	return limit
}

// isContinuedBy reports whether the consumer's copy is still current, apart from the changes in logged and after it.
//
// An earlier page can have shown a state that is newer than c's position. A restore or a failover may lose that state and
// nothing that the position covers, so no other run of the server continues c.
func (c *feedCursor) isContinuedBy(logged store.LogPage) bool {
	return !logged.Gap && !logged.Rewound && logged.Server == c.Server
}

// pendingCarts returns the distinct carts of entries that are not done yet, and that the pass will not reach. It records the
// entries in c.
func (c *feedCursor) pendingCarts(entries []store.StoredVersion) (ids []rules.ID) {
	hash := hashEntries(entries)
	if hash != c.Hash {
		c.Done = 0
	}
	c.Entries, c.Hash = uint32(len(entries)), hash

	for _, e := range entries {
		if source.CompareIDs(e.ID, c.Passed) <= 0 {
			ids = append(ids, e.ID)
		}
	}
	slices.SortFunc(ids, source.CompareIDs)
	ids = slices.Compact(ids)

	c.Done = min(c.Done, uint32(len(ids)))
	return ids[c.Done:]
}

// hashEntries includes the versions, because a late commit may change a cart that is done.
func hashEntries(entries []store.StoredVersion) uint64 {
	b := make([]byte, 0, len(entries)*(len(rules.ID{})+8))
	for _, e := range entries {
		b = append(b, e.ID[:]...)
		b = binary.BigEndian.AppendUint64(b, e.Version)
	}
	return xxhash.Sum64(b)
}

func (c *feedCursor) encode() string {
	head, _ := binary.Append(nil, binary.BigEndian, c.feedHead) // cannot fail for a fixed size
	return sealFeedCursor(append(head, c.position...))
}

// sealFeedCursor returns the text of a cursor with the given content.
func sealFeedCursor(content []byte) string {
	sealed := binary.BigEndian.AppendUint64(slices.Clip(content), xxhash.Sum64(content))
	return base64.RawURLEncoding.EncodeToString(sealed)
}

// parseFeedCursor decodes a cursor. An empty one, or one of another format, yields a cursor that no log continues.
//
// A damaged cursor is an error instead. A consumer that truncates its cursors would otherwise read all carts again and again.
func parseFeedCursor(text string) (c feedCursor, _ error) {
	if text == "" {
		return c, nil
	}
	if len(text) > MaxFeedCursor {
		return c, ErrCursor
	}

	sealed, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(sealed) <= feedChecksumSize {
		return c, ErrCursor
	}
	content := sealed[:len(sealed)-feedChecksumSize]
	if sealFeedCursor(content) != text {
		return c, ErrCursor
	}
	if content[0] != feedFormat {
		return c, nil
	}

	n, err := binary.Decode(content, binary.BigEndian, &c.feedHead)
	if err != nil {
		return feedCursor{}, ErrCursor
	}
	c.position = content[n:]
	return c, nil
}

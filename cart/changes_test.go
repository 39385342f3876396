package cart

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// scriptedLog is a local store whose log has the given commits. Its position is the number of commits that were read.
type scriptedLog struct {
	*fakeStore
	commits [][]store.StoredVersion
}

func (s *scriptedLog) Changes(_ context.Context, after store.LogPosition, limit int) (page store.LogPage, _ error) {
	if len(after) == 0 {
		return store.LogPage{Gap: true, Next: []byte{0}}, nil
	}

	n := int(after[0])
	for ; n < len(s.commits) && len(page.Changes) < limit; n++ {
		page.Changes = append(page.Changes, s.commits[n]...)
	}
	page.Next, page.More = []byte{byte(n)}, n < len(s.commits)
	return page, nil
}

func TestFeedRepeatsALargeCommitAfterALateOne(t *testing.T) {
	db := &scriptedLog{fakeStore: newFakeStore()}
	s := start(t, Options{Store: db})
	cursor := ""
	read := func(limit int) (ids []rules.ID) {
		page, err := s.Changes(t.Context(), cursor, limit)
		if err != nil || page.Restarted {
			t.Fatalf("got %+v, %v", page, err)
		}
		for _, c := range page.Carts {
			ids = append(ids, c.ID)
		}
		cursor = page.Next
		return ids
	}
	read(1)

	var large []store.StoredVersion
	for range 5 {
		large = append(large, store.StoredVersion{ID: create(t, s, addN("A", 1)).id, Version: 1})
	}
	db.commits = [][]store.StoredVersion{large}
	first, second := read(2), read(2)
	if len(first) != 2 || len(second) != 2 || slices.Contains(first, second[0]) {
		t.Fatalf("got the pages %v and %v, want two different carts on each", first, second)
	}

	db.commits = [][]store.StoredVersion{{{ID: first[0], Version: 2}}, large}
	if rest := read(MaxPage); len(rest) != len(large) {
		t.Errorf("got %v after the late commit, want all %d carts again", rest, len(large))
	}
}

func TestFeedRestartsForALaterReleasesCursor(t *testing.T) {
	s := start(t, Options{})
	page, err := s.Changes(t.Context(), sealFeedCursor([]byte{feedFormat + 1}), 1)
	if err != nil || !page.Restarted || !page.PassEnded {
		t.Errorf("got %+v, %v; want a new pass", page, err)
	}
}

func TestLongestFeedCursorIsAccepted(t *testing.T) {
	want := newFeedCursor(7)
	want.position = make([]byte, store.MaxLogPosition)
	if got, err := parseFeedCursor(want.encode()); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("cannot decode a cursor of %d characters: %v", len(want.encode()), err)
	}
}

// FuzzFeedCursor tries the input as a cursor's text, and as its content with a valid checksum.
func FuzzFeedCursor(f *testing.F) {
	db := newFakeStore()
	db.EnableLog()
	s := start(f, Options{Store: db})
	create(f, s, addN("A", 1))
	create(f, s, addN("B", 1))
	page, err := s.Changes(f.Context(), "", 1)
	if err != nil {
		f.Fatal(err)
	}
	f.Add([]byte(page.Next))
	f.Add([]byte(strings.Repeat("\x01", 41)))
	f.Add([]byte("\x01" + strings.Repeat("\xff", 56)))

	f.Fuzz(func(t *testing.T, input []byte) {
		for _, text := range []string{string(input), sealFeedCursor(input)} {
			c, err := parseFeedCursor(text)
			if err == nil && c.Format == feedFormat && c.encode() != text {
				t.Fatalf("%q decodes to %+v, which has another encoding", text, c)
			}

			page, err := s.Changes(t.Context(), text, 1)
			if errors.Is(err, ErrCursor) {
				continue
			}
			if _, nextErr := parseFeedCursor(page.Next); err != nil || nextErr != nil || len(page.Carts) > 1 {
				t.Fatalf("got %+v and the errors %v and %v", page, err, nextErr)
			}
		}
	})
}

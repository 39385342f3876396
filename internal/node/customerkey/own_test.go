package customerkey

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

type fakeDatabase struct {
	text       []byte
	carts      []store.Listed
	listErr    error
	beforeList func() // runs once
}

func (db *fakeDatabase) CustomerKey(context.Context) ([]byte, error) { return db.text, nil }

func (db *fakeDatabase) SwapCustomerKey(_ context.Context, old, next []byte) (bool, error) {
	swapped := bytes.Equal(old, db.text)
	if swapped {
		db.text = next
	}
	return swapped, nil
}

func (db *fakeDatabase) List(context.Context, store.Query) ([]store.Listed, *store.Position, error) {
	if f := db.beforeList; f != nil {
		db.beforeList = nil
		f()
	}
	return db.carts, nil, db.listErr
}

func (db *fakeDatabase) addCart(key *rules.CustomerKey) {
	db.carts = append(db.carts, store.Listed{ID: key.CartID("anna", "EUR", 0), State: rules.Blank("anna", "EUR", time.Now())})
}

func TestAgree(t *testing.T) {
	type keys = []*rules.CustomerKey
	a, b := Generate(), Generate()
	for name, test := range map[string]struct {
		stored, own, want *rules.CustomerKey
		used              keys
		listErr, wantErr  error
	}{
		"a new container":             {stored: a, used: keys{a}, want: a},
		"a key from the disk":         {own: a, used: keys{a}, want: a},
		"neither key was used":        {stored: a, own: b, want: a},
		"the stored key was used":     {stored: a, own: b, used: keys{a}, want: a},
		"both keys were used":         {stored: a, own: b, used: keys{a, b}, want: a},
		"only the node's was used":    {stored: a, own: b, used: keys{b}, want: b},
		"the used key is elsewhere":   {used: keys{a}, wantErr: ErrMissing},
		"the carts are being indexed": {listErr: store.ErrUnlistedYet, wantErr: store.ErrUnlistedYet},
		"the carts cannot be listed":  {listErr: store.ErrUnavailable, wantErr: store.ErrUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			db := &fakeDatabase{listErr: test.listErr}
			if test.stored != nil {
				db.text = []byte(base64.StdEncoding.EncodeToString(test.stored[:]))
			}
			for _, key := range test.used {
				db.addCart(key)
			}
			got, err := Agree(t.Context(), db, test.own)
			if !errors.Is(err, test.wantErr) {
				t.Fatalf("got error %v, want %v", err, test.wantErr)
			}
			if stored := parse(db.text); err != nil && stored != nil || err == nil && (*got != *test.want || *stored != *test.want) {
				t.Errorf("got %v and stored %v, want %v", got, stored, test.want)
			}
		})
	}
}

func TestNodesThatStartAtOnceAgree(t *testing.T) {
	for _, used := range []bool{false, true} {
		db := new(fakeDatabase)
		var first *rules.CustomerKey
		db.beforeList = func() {
			first, _ = Agree(t.Context(), db, nil)
			if used {
				db.addCart(first)
			}
		}
		if second, err := Agree(t.Context(), db, nil); err != nil || *second != *first {
			t.Errorf("used %v: the second node got %v, %v; want %v", used, second, err, first)
		}
	}
}

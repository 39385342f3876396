package node

import (
	"bytes"
	"context"
	"encoding/json"
	"time"

	"cartd/internal/keyfile"
)

// A region with --join-wan serves no customers and checkouts until it knows the ledger and customer key of another region,
// because it may be a newcomer with the wrong ones. The exception is a region that ran alone with its present ones. It
// only continues to sell what it sold before, and a newcomer waits for it.

// aloneRecord describes a region that has never met another, as it last ran without --join-wan.
type aloneRecord struct {
	Database    string `json:"database,omitempty"`     // its identity, which differs in a restored dump; empty if unknown
	Ledger      string `json:"ledger,omitempty"`       // its id; empty if there is none
	CustomerKey string `json:"customer_key,omitempty"` // its fingerprint; empty if there is none
}

// aloneSettings finds the aloneRecord that describes the running node.
type aloneSettings struct {
	node      *Node
	inspected bool
}

// current returns the node's record. ok is false while the ledger or the database is unidentified.
func (s *aloneSettings) current(ctx context.Context) (record aloneRecord, ok bool) {
	n := s.node
	if db := n.database; db != nil {
		// Until the database has been inspected, its fingerprint is that of the previous process.
		s.inspected = s.inspected || db.Inspect(ctx) == nil
		fingerprint := db.Landmarks()
		if !s.inspected || fingerprint.Foreign() {
			return record, false
		}
		record.Database = fingerprint.Database
	}
	if key := n.config.Customers.Key; key != nil {
		record.CustomerKey = keyfile.CustomerFingerprint(key)
	}
	record.Ledger, _, _ = n.sales.gate.status()
	return record, record.Ledger != "" || n.sales.ledger == nil
}

// accepted reports whether the node serves with its ledger and its customer key, as far as it has them.
func (s *aloneSettings) accepted() bool {
	n := s.node
	if !n.serving.Load() || n.sales.gate.check() != nil {
		return false
	}
	_, err := n.customers.key()
	return err == nil || n.config.Customers.Key == nil
}

// reviewAlone saves the region's aloneRecord if it runs alone, and otherwise applies the loaded one. It is called while no
// remote region is known.
func (k *regionsNoteSaver) reviewAlone(ctx context.Context) error {
	if k.core.Alone() {
		return k.saveAlone(ctx)
	}
	if k.alone != nil {
		record, ok := k.settings.current(ctx)
		k.core.RecallAlone(ok && record == *k.alone)
	}
	return nil
}

func (k *regionsNoteSaver) saveAlone(ctx context.Context) error {
	if !k.settings.accepted() {
		return nil
	}
	record, ok := k.settings.current(ctx)
	if !ok {
		return nil
	}
	note, err := json.Marshal(regionsNote{Region: k.region, Alone: &record})
	if err != nil || k.upToDate(note) {
		return err
	}
	old, err := k.store.RegionsNote(ctx)
	if err != nil {
		return err
	}
	if !bytes.Equal(old, note) && mayRecordAlone(old, k.region, record) {
		// A peer may save a remote region meanwhile, which must not be overwritten.
		if swapped, err := k.store.SwapRegionsNote(ctx, old, note); !swapped {
			return err
		}
	}
	k.written, k.writtenAt = note, time.Now()
	return nil
}

// mayRecordAlone reports whether a region may replace the encoded note in its store with its aloneRecord. It may not if
// the store has met another region or was copied from one, because that region can sell the same carts.
func mayRecordAlone(encoded []byte, region string, record aloneRecord) bool {
	if encoded == nil {
		return true
	}
	var old regionsNote
	if json.Unmarshal(encoded, &old) != nil || old.Alone == nil {
		return false
	}
	renamed := record.Database != "" && record.Database == old.Alone.Database
	return old.Region == region || renamed
}

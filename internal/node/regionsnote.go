package node

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"time"

	"cartd/gossip/replication"
)

const (
	saveRegionsNoteEvery   = time.Second
	resaveRegionsNoteEvery = time.Minute // for an unchanged note, in case the database has lost it
	regionsNoteName        = "cartd-regions.json"
	maxRegionsNote         = 1 << 20 // size limit of the file, in bytes
)

// regionsNote is the saved form of the last known state of the remote regions.
type regionsNote struct {
	Region string                     `json:"region"` // the region that wrote it; a new region may start from a copy of the database
	Others []replication.RegionRecord `json:"others"`

	Forgotten []string `json:"forgotten,omitempty"` // keeps the fallback of --durability across a restart of all nodes

	// Alone is set only while Others is nil. It is dropped when a remote region is saved.
	Alone *aloneRecord `json:"alone,omitempty"`
}

// regionsNoteStore holds the encoded regionsNote. It is the region's database, or a regionsNoteDir.
type regionsNoteStore interface {
	RegionsNote(ctx context.Context) ([]byte, error)
	PutRegionsNote(ctx context.Context, note []byte) error
	SwapRegionsNote(ctx context.Context, old, next []byte) (swapped bool, err error)
}

// saveRegionsNote loads the last known state of the remote regions from the store. It then saves that state
// periodically, and once more when ctx is done. With this note, a region that restarts all its nodes during a partition
// keeps serving customers and checkouts, if it did so before. So does a region that is given --join-wan before a second
// one exists.
func (n *Node) saveRegionsNote(ctx context.Context) {
	k := regionsNoteSaver{store: regionsNoteDir(n.config.DataDir), core: n.region.Core(), region: n.config.Cluster.Region, log: n.log}
	k.settings = aloneSettings{node: n}
	if n.database != nil {
		k.store = n.database
	}
	failing := false
	every(ctx, saveRegionsNoteEvery, func() {
		err := k.save(ctx)
		firstFailure := err != nil && !failing
		if firstFailure && ctx.Err() == nil {
			n.log.Warn("cannot save the last known state of remote regions; retrying", "error", err)
		}
		failing = err != nil
	})
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveRegionsNoteEvery/2)
	defer cancel()
	_ = k.save(last) // a failure loses only the last second
}

type regionsNoteSaver struct {
	store  regionsNoteStore
	core   *replication.Core
	region string
	log    *slog.Logger

	settings aloneSettings

	loaded    bool
	alone     *aloneRecord // from the loaded note; nil if that is another region's
	written   []byte
	writtenAt time.Time
}

func (k *regionsNoteSaver) save(ctx context.Context) error {
	if err := k.load(ctx); err != nil {
		return err
	}
	others := k.core.Records()
	if others == nil {
		return k.reviewAlone(ctx)
	}
	note, err := json.Marshal(regionsNote{Region: k.region, Others: withoutLedgerChecks(others), Forgotten: k.core.Forgotten()})
	if err != nil || k.upToDate(note) {
		return err
	}
	if err = k.store.PutRegionsNote(ctx, note); err == nil {
		k.written, k.writtenAt = note, time.Now()
	}
	return err
}

func (k *regionsNoteSaver) upToDate(note []byte) bool {
	return bytes.Equal(note, k.written) && time.Since(k.writtenAt) < resaveRegionsNoteEvery
}

// load reads the saved note into the replication core, unless an earlier call has done so. It ignores a note that is
// damaged or was written by another region.
func (k *regionsNoteSaver) load(ctx context.Context) error {
	if k.loaded {
		return nil
	}
	encoded, err := k.store.RegionsNote(ctx)
	k.loaded = err == nil
	if err != nil || encoded == nil {
		return err
	}
	var note regionsNote
	if err := json.Unmarshal(encoded, &note); err != nil {
		k.log.Warn("the saved state of remote regions is damaged; ignoring it; "+
			"customers and checkouts may get 503 until another region is reached", "error", err)
	} else if note.Region == k.region {
		k.core.Recall(note.Others)
		k.core.RecallForgotten(note.Forgotten)
		k.alone = note.Alone
	}
	return nil
}

// regionsNoteDir stores the note as a file in the data directory, for a node without a database.
type regionsNoteDir string

func (d regionsNoteDir) RegionsNote(context.Context) ([]byte, error) {
	return readNote(string(d), regionsNoteName, maxRegionsNote)
}

func (d regionsNoteDir) PutRegionsNote(_ context.Context, note []byte) error {
	return writeNote(string(d), regionsNoteName, json.RawMessage(note))
}

// SwapRegionsNote need not compare, because only one goroutine uses the file.
func (d regionsNoteDir) SwapRegionsNote(ctx context.Context, _, next []byte) (swapped bool, err error) {
	err = d.PutRegionsNote(ctx, next)
	return err == nil, err
}

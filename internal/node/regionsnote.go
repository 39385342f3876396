package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"cartd/cart/postgres"
	"cartd/gossip/replication"
)

// What other regions told last is noted where the carts are. So a region whose nodes all restart while it is cut off goes on
// serving customers and selling, if it did before.

const (
	saveRegionsNoteEvery   = time.Second
	resaveRegionsNoteEvery = time.Minute // when the same is written again: the database may have lost it
	regionsNoteName        = "cartd-regions.json"
	maxRegionsNote         = 1 << 20 // bytes of that file
)

type regionsNote struct {
	Region string                     `json:"region"` // whose it is: another may begin with a copy of the database
	Others []replication.RegionRecord `json:"others"`

	Forgotten []string `json:"forgotten,omitempty"` // keeps the fallback of --durability across a restart of all nodes
}

// noteStore is the region's database, or a noteDir.
type regionsNoteStore interface {
	RegionsNote(ctx context.Context) ([]byte, error)
	PutRegionsNote(ctx context.Context, note []byte) error
}

var (
	_ regionsNoteStore = (*postgres.Store)(nil)
	_ regionsNoteStore = regionsNoteDir("")
)

// noteRegions recalls the note, and keeps it up to date until ctx is done, and once more then.
func (n *Node) saveRegionsNote(ctx context.Context) {
	k := regionsNoteSaver{store: regionsNoteDir(n.config.DataDir), core: n.region.Core(), region: n.config.Cluster.Region, log: n.log}
	if db, ok := n.store.(regionsNoteStore); ok {
		k.store = db
	} else if n.config.DatabaseURL != "" { // behind a hook
		return
	}
	failing := false
	every(ctx, saveRegionsNoteEvery, func() {
		err := k.save(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			n.log.Warn("cannot save the last known state of remote regions; retrying", "error", err)
		}
		failing = err != nil
	})
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), saveRegionsNoteEvery/2)
	defer cancel()
	_ = k.save(last) // it would only add the last second
}

type regionsNoteSaver struct {
	store  regionsNoteStore
	core   *replication.Core
	region string
	log    *slog.Logger

	loaded    bool
	written   []byte
	writtenAt time.Time
}

func (k *regionsNoteSaver) save(ctx context.Context) error {
	if err := k.load(ctx); err != nil {
		return err
	}
	others := k.core.Records()
	if others == nil {
		return nil
	}
	note, err := json.Marshal(regionsNote{k.region, others, k.core.Forgotten()})
	if err != nil || bytes.Equal(note, k.written) && time.Since(k.writtenAt) < resaveRegionsNoteEvery {
		return err
	}
	if err = k.store.PutRegionsNote(ctx, note); err == nil {
		k.written, k.writtenAt = note, time.Now()
	}
	return err
}

// recall reads the note, unless that was done.
func (k *regionsNoteSaver) load(ctx context.Context) error {
	if k.loaded {
		return nil
	}
	encoded, err := k.store.RegionsNote(ctx)
	if k.loaded = err == nil; err != nil || encoded == nil {
		return err
	}
	var note regionsNote
	if err := json.Unmarshal(encoded, &note); err != nil {
		k.log.Warn("the saved state of remote regions is damaged; ignoring it", "error", err)
	} else if note.Region == k.region {
		k.core.Recall(note.Others)
		k.core.RecallForgotten(note.Forgotten)
	}
	return nil
}

// noteDir is the data directory of a node without a database.
type regionsNoteDir string

func (d regionsNoteDir) RegionsNote(context.Context) ([]byte, error) {
	f, err := os.Open(filepath.Join(string(d), regionsNoteName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	note, err := io.ReadAll(io.LimitReader(f, maxRegionsNote))
	return note, errors.Join(err, f.Close())
}

func (d regionsNoteDir) PutRegionsNote(_ context.Context, note []byte) error {
	return replaceJSON(string(d), regionsNoteName, json.RawMessage(note))
}

package cart

import (
	"context"
	"encoding/json"
	"time"

	"cartd/cart/store"
)

const (
	trimLogEvery = time.Minute
	// A reader that falls further behind than the log's age must compare all its carts. For a node these are only the
	// carts in its memory, but for a remote region they are all stored ones.
	localLogAge  = time.Hour
	remoteLogAge = 48 * time.Hour
)

// dropLog deletes the change log, which is incomplete while some node writes without it. A region that is cut off
// meanwhile then finds a gap, and compares all carts.
func (s *Service) dropLog() {
	for {
		if s.storeCaps.logDropper.DropLog(s.tasks.Context()) == nil || !s.tasks.Sleep(logOutageAfter) { // the scan reports an outage
			return
		}
	}
}

// trimLog periodically deletes the old entries of the change log, until the Service is closed.
func (s *Service) trimLog() {
	for failing := false; s.tasks.Sleep(trimLogEvery); {
		if s.usesLog() && !s.coordinates() { // otherwise the coordinator may be a node without a log
			continue
		}
		age, err := s.logAge()
		if err == nil {
			err = s.storeCaps.log.TrimLog(s.tasks.Context(), age)
		}
		if err != nil && !failing && !s.tasks.Stopping() {
			s.log.Warn("cannot delete the old entries of the change log; retrying every minute", "error", err)
		}
		failing = err != nil
	}
}

// logAge returns how long the entries of the change log must be kept.
func (s *Service) logAge() (time.Duration, error) {
	if !s.mode.clustered() {
		return s.standaloneLogAge()
	}
	if regions := s.replicatorCaps.confirmer; regions != nil && regions.Regions() > 1 && s.usesLog() {
		return remoteLogAge, nil
	}
	return localLogAge, nil
}

// regionsNoteStore is a store in which a region records the remote regions that it knows. The note is a JSON object that
// lists them under "others".
type regionsNoteStore interface {
	RegionsNote(ctx context.Context) ([]byte, error)
}

// standaloneLogAge returns the age that a region would choose for this store. The store may belong to one, whether or not
// its nodes are running, and remote regions then still need the entries.
func (s *Service) standaloneLogAge() (time.Duration, error) {
	notes, ok := store.As[regionsNoteStore](s.store)
	if !ok {
		return localLogAge, nil
	}
	encoded, err := notes.RegionsNote(s.tasks.Context())
	if err != nil || encoded == nil {
		return localLogAge, err
	}
	var note struct {
		Others []json.RawMessage `json:"others"`
	}
	damaged := json.Unmarshal(encoded, &note) != nil
	if damaged || len(note.Others) > 0 {
		return remoteLogAge, nil
	}
	return localLogAge, nil
}

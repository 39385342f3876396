package repair

import (
	"encoding/json"
	"time"
)

const (
	// TrimLogEvery is the interval at which the old entries of the change log are deleted.
	TrimLogEvery = time.Minute
	// LocalLogAge is how long entries are kept for nodes. One that falls further behind must compare the carts in its memory.
	LocalLogAge = time.Hour
	// RemoteLogAge is how long they are kept for remote regions, which would have to compare all stored carts.
	RemoteLogAge = 48 * time.Hour
)

// dropLog deletes the change log, which is incomplete while some node writes without it. A region that is cut off
// meanwhile then finds a gap, and compares all carts.
func (j *Job) dropLog() {
	for j.Store.Shared.DropLog(j.Tasks.Context()) != nil { // the scan reports an outage
		if !j.Tasks.Sleep(logOutageAfter) {
			return
		}
	}
}

// TrimLog periodically deletes the old entries of the change log, until the tasks stop.
func (j *Job) TrimLog() {
	for failing := false; j.Tasks.Sleep(TrimLogEvery); {
		if j.UsesLog() && !j.Coordinates() { // otherwise the coordinator may be a node without a log
			continue
		}
		age, err := j.logAge()
		if err == nil {
			err = j.Store.Log.TrimLog(j.Tasks.Context(), age)
		}
		if err != nil && !failing && !j.Tasks.Stopping() {
			j.Log.Warn("cannot delete the old entries of the change log; retrying every minute", "error", err)
		}
		failing = err != nil
	}
}

// logAge returns how long the entries of the change log must be kept.
func (j *Job) logAge() (time.Duration, error) {
	if !j.Mode.Clustered() {
		return j.standaloneLogAge()
	}
	hasRemoteRegions := j.Peers.Regions() > 1
	if hasRemoteRegions && j.UsesLog() {
		return RemoteLogAge, nil
	}
	return LocalLogAge, nil
}

// standaloneLogAge returns the age that a region would choose for this store. The store may belong to one, whether or not
// its nodes are running, and remote regions then still need the entries.
func (j *Job) standaloneLogAge() (time.Duration, error) {
	encoded, err := j.Store.Log.RegionsNote(j.Tasks.Context())
	if err != nil || encoded == nil {
		return LocalLogAge, err
	}
	var note struct {
		Others []json.RawMessage `json:"others"`
	}
	damaged := json.Unmarshal(encoded, &note) != nil
	if damaged || len(note.Others) > 0 {
		return RemoteLogAge, nil
	}
	return LocalLogAge, nil
}

package sqlledger

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/internal/salesfile"
)

// savedFile holds the changes that an earlier process retained when it stopped.
type savedFile struct {
	salesfile.Content[Fingerprint]
	path   string
	warned bool
}

// erasedCustomer replaces the id of an erased customer in a file. An empty id would make the checkout a guest's, which an
// erasure does not delete.
const erasedCustomer = "erased"

// Save writes the retained changes, if there are any, to a new file in dir. It leaves out erased personal data.
func (r *Retained) Save(dir string) error {
	c := r.content()
	if len(c.Checkouts)+len(c.Erased) == 0 {
		return nil
	}
	_, err := salesfile.Write(dir, c)
	return err
}

func (r *Retained) content() salesfile.Content[Fingerprint] {
	c := salesfile.Content[Fingerprint]{Ledger: r.expected(), SavedAt: time.Now()}
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.Ledger.ID != r.ledgerID { // no audit has seen this ledger yet
		c.Ledger = Fingerprint{ID: r.ledgerID}
	}
	isErased := func(id [16]byte) bool { return r.bySubject[Subject{ID: id, Erased: true}] != nil }
	for _, d := range copyOfLocked(r.decisions) {
		if d.Erased {
			c.Erased = append(c.Erased, d.ID)
			continue
		}
		if isErased(d.ID) || isErased(d.row.Cart) {
			d.row.Personal = nil
			if d.row.Customer != "" {
				d.row.Customer = erasedCustomer
			}
		}
		c.Checkouts = append(c.Checkouts, d.row)
	}
	return c
}

// Load reads the files that [Retained.Save] left in dir, for [Retained.ReinstateSaved]. It logs and skips those that it
// cannot read. The two methods must not run concurrently.
func (r *Retained) Load(dir string) {
	paths, err := salesfile.List(dir)
	if err != nil {
		r.log.Error("cannot look for saved sales; fix the data directory and restart the node", "error", err)
	}
	for _, path := range paths {
		c, err := salesfile.Read[Fingerprint](path)
		if err != nil {
			r.log.Error("cannot read a file of saved sales; ignoring it; delete it unless cartd status reports an incomplete ledger",
				"file", path, "error", err)
			continue
		}
		r.saved = append(r.saved, &savedFile{Content: c, path: path})
	}
}

var errOtherLedger = errors.New("they belong to another ledger; correct --ledger-url, restore that ledger, or delete the file")

// ReinstateSaved reinserts the loaded changes that l is missing, and deletes their files. A file that l cannot take yet is
// kept for a later call.
func (r *Retained) ReinstateSaved(ctx context.Context, l *Ledger) error {
	for i, f := range slices.Backward(r.saved) {
		err := r.reinstateFile(ctx, l, f)
		mustWait := errors.Is(err, errOtherLedger) || errors.Is(err, checkout.ErrNoPayments)
		switch {
		case err == nil:
			r.saved = slices.Delete(r.saved, i, i+1)
			if err := os.Remove(f.path); err != nil {
				r.log.Warn("cannot delete a file of saved sales that is no longer needed; delete it, because it has personal data", "error", err)
			}
		case !mustWait:
			return err
		case !f.warned:
			f.warned = true
			r.log.Warn("cannot reinsert saved sales yet; keeping their file", "file", f.path, "error", err)
		}
	}
	return nil
}

func (r *Retained) reinstateFile(ctx context.Context, l *Ledger, f *savedFile) error {
	if time.Since(f.SavedAt) > checkout.Retention/2 {
		r.log.Warn("discarding old saved sales, because the ledger may have purged them and their erasures", "file", f.path)
		return nil
	}
	id, err := l.db.ID()
	if err != nil {
		return err
	}
	rows, err := l.run(ctx, nil, selectMarks)
	if err != nil {
		return err
	}
	m := asMarks(rows)
	savedAt := millis(f.SavedAt)
	latest := min(cmp.Or(f.Ledger.Latest, savedAt), savedAt) // the clock may have been ahead
	// A ledger into which the file's ledger was restored takes its place, and no longer reports its sales as missing.
	belongs := id == f.Ledger.ID || m[markRestored+f.Ledger.ID] >= latest
	acceptedSince := m[markAccepted] >= savedAt
	switch {
	case belongs && !acceptedSince:
		return r.reinsert(ctx, l, append(f.erasures(), f.checkouts()...), f.Ledger)
	case acceptedSince, m[markAccepted] >= latest:
		return r.discardAccepted(ctx, l, f)
	}
	return errOtherLedger
}

// discardAccepted reinserts only the erasures of a file. The operator has accepted the loss of its sales, and so may have
// refunded them.
func (r *Retained) discardAccepted(ctx context.Context, l *Ledger, f *savedFile) error {
	if err := r.reinsert(ctx, l, f.erasures(), f.Ledger); err != nil {
		return err
	}
	lost, _, err := l.findMissing(ctx, f.checkouts())
	for _, d := range lost {
		r.log.Warn("not reinserting a saved checkout, because its loss was accepted; check that it was reconciled",
			"checkout", d.row.ID.String(), "state", d.row.State)
	}
	return err
}

func (f *savedFile) checkouts() (all []decision) {
	for _, row := range f.Checkouts {
		all = append(all, decision{Subject: Subject{ID: row.ID}, row: row})
	}
	return all
}

func (f *savedFile) erasures() (all []decision) {
	for _, id := range f.Erased {
		all = append(all, decision{Subject: Subject{ID: id, Erased: true}})
	}
	return all
}

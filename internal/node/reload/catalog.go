package reload

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"cartd/cart"
	"cartd/internal/catalog"
	"cartd/internal/ops/status"
)

const (
	// settled is for how long a file has to be left alone before it is used: what is being written is not whole.
	settleTime = time.Second
	// paused is after how much of that time it is read: a large file takes as long as the rest.
	readAfter = settleTime / 10
	// catalogueEvery is how often the file is looked at: more often than others, since reading it takes time, too.
	catalogEvery = Every / 10
	// largeCatalogue is the bytes of a file from which on it is worth a collection to give back what reading it took.
	largeCatalog = 1 << 20
)

// CatalogueSource is a file of what a shop sells, and how it is read.
type CatalogSource struct {
	File       string // empty: there is none
	MinorUnits bool   // its prices are in them
	Currency   string // of prices for which it names none
	ShrinkOK   bool   // a change is taken that leaves less than half of the products
}

// Flag returns the one that names the file.
func (c CatalogSource) Flag() string {
	if c.MinorUnits {
		return status.CatalogFile
	}
	return status.ProductsFile
}

// Read reads the file once.
func (c CatalogSource) Read() (*catalog.Report, error) {
	return catalog.ReadFile(c.File, catalog.Options{MinorUnits: c.MinorUnits, Currency: c.Currency, Now: time.Now()})
}

// Catalogue makes what is sold what a file says, and keeps it so.
func Catalog(c CatalogSource, current *atomic.Pointer[cart.Catalogue], log *slog.Logger) (*Watch, error) {
	f := &catalogFile{CatalogSource: c, read: c.Read, current: current, log: log}
	if _, err := f.load(); err != nil {
		return nil, fmt.Errorf("--%s: %w", c.Flag(), err)
	}
	return &Watch{file: c.File, every: catalogEvery, log: log, load: f.load}, nil
}

// catalogueFile is a file of what a shop sells. It may be large, so it is read again only when it has changed.
type catalogFile struct {
	CatalogSource
	read    func() (*catalog.Report, error)
	current *atomic.Pointer[cart.Catalogue]
	log     *slog.Logger

	info fs.FileInfo // when it was last used or refused, or nil
	err  error       // what was wrong with it then

	pending *catalogVersion // read since, and waiting for the file to settle
	tried   bool            // it was read since: an upload that goes on after a pause is not read again until it has settled
}

// catalogueVersion is what a file had at one time.
type catalogVersion struct {
	info   fs.FileInfo
	report *catalog.Report
}

// load is that of a Watch.
func (f *catalogFile) load() (summary any, err error) {
	v, err := f.next()
	switch {
	case err != nil:
		return nil, err // and it is tried again: permissions are mended without a change of the file
	case v == nil:
		return nil, f.err
	}
	if v.info.Size() >= largeCatalog {
		defer debug.FreeOSMemory()
	}
	f.pending, f.tried = nil, false
	if f.info, f.err = v.info, f.apply(v.report); f.err != nil {
		return nil, f.err
	}
	return fmt.Sprint(v.report.Prices, " prices"), nil
}

// next returns a new version of the file that has settled, or nil. The first one is taken as it is.
func (f *catalogFile) next() (*catalogVersion, error) {
	info, err := os.Stat(f.File)
	if err != nil || f.pending != nil && !sameVersion(info, f.pending.info) {
		f.pending = nil
	}
	switch {
	case err != nil:
		return nil, err
	case f.info == nil:
		report, err := f.read()
		return &catalogVersion{info, report}, err
	case sameVersion(info, f.info), writtenWithin(info, readAfter), f.tried && writtenWithin(info, settleTime):
		return nil, nil
	case f.pending == nil:
		f.tried = true
		var report *catalog.Report
		if report, err = f.read(); err == nil {
			f.pending = &catalogVersion{info, report}
		}
	}
	if writtenWithin(info, settleTime) {
		return nil, nil
	}
	if after, err := os.Stat(f.File); err != nil || !sameVersion(info, after) {
		return nil, nil // it was written to while it was read
	}
	return f.pending, err
}

// writtenWithin reports whether a file is younger than d. A time in the future is that of another machine, and tells nothing.
func writtenWithin(info fs.FileInfo, d time.Duration) bool {
	age := time.Since(info.ModTime())
	return age >= 0 && age < d
}

// use sells what was read, unless it has faults or looks like a part of an export.
func (f *catalogFile) apply(report *catalog.Report) error {
	if err := report.Err(); err != nil {
		return err
	}
	warnings := report.WarningLines()
	if before := f.current.Load(); before != nil && 2*report.Products < before.Products() {
		shrunk := fmt.Sprintf("%s: the file has %d products, less than half of the previous %d", report.File, report.Products, before.Products())
		if !f.ShrinkOK {
			return rejectedChangeError{errors.New(shrunk + "; upload the whole file or, if this is intended, restart the node or run it with --products-shrink-ok")}
		}
		warnings = append(warnings, shrunk)
	}
	for _, warning := range warnings {
		f.log.Warn("loaded the products file with a warning", "file", report.File, "warning", warning)
	}
	f.current.Store(report.Catalogue)
	return nil
}

func sameVersion(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

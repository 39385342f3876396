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
	"cartd/internal/products"
	"cartd/internal/status"
)

const (
	// settled is for how long a file has to be left alone before it is read again: what is being written is not whole.
	settled = time.Second
	// catalogueEvery is how often the file is looked at: more often than others, since reading it takes time, too.
	catalogueEvery = Every / 5
	// largeCatalogue is the bytes of a file from which on it is worth a collection to give back what reading it took.
	largeCatalogue = 1 << 20
)

// CatalogueSource is a file of what a shop sells, and how it is read.
type CatalogueSource struct {
	File       string // empty: there is none
	MinorUnits bool   // its prices are in them
	Currency   string // of prices for which it names none
	ShrinkOK   bool   // a change is taken that leaves less than half of the products
}

// Flag returns the one that names the file.
func (c CatalogueSource) Flag() string {
	if c.MinorUnits {
		return status.CatalogFile
	}
	return status.ProductsFile
}

// Read reads the file once.
func (c CatalogueSource) Read() (*products.Report, error) {
	return products.ReadFile(c.File, products.Options{MinorUnits: c.MinorUnits, Currency: c.Currency, Now: time.Now()})
}

// Catalogue makes what is sold what a file says, and keeps it so.
func Catalogue(c CatalogueSource, sold *atomic.Pointer[cart.Catalogue], log *slog.Logger) (*Watch, error) {
	f := &catalogueFile{CatalogueSource: c, sold: sold, log: log}
	if _, err := f.load(); err != nil {
		return nil, fmt.Errorf("--%s: %w", c.Flag(), err)
	}
	return &Watch{file: c.File, every: catalogueEvery, log: log, load: f.load}, nil
}

// catalogueFile is a file of what a shop sells. It may be large, so it is read again only when it has changed.
type catalogueFile struct {
	CatalogueSource
	sold *atomic.Pointer[cart.Catalogue]
	log  *slog.Logger

	info fs.FileInfo // when it was last read, or nil
	err  error       // what was wrong with it then
}

// load is that of a Watch.
func (f *catalogueFile) load() (news any, err error) {
	info, err := os.Stat(f.File)
	if err != nil {
		return nil, err
	}
	again := f.info != nil
	if age := time.Since(info.ModTime()); again && (sameVersion(info, f.info) || age >= 0 && age < settled) {
		return nil, f.err
	}
	z, err := f.Read()
	if err != nil {
		return nil, err // and it is tried again: permissions are mended without a change of the file
	}
	if info.Size() >= largeCatalogue {
		defer debug.FreeOSMemory()
	}
	if after, err := os.Stat(f.File); again && (err != nil || !sameVersion(info, after)) {
		return nil, f.err // it was written to meanwhile
	}
	if f.info, f.err = info, f.use(z); f.err != nil {
		return nil, f.err
	}
	return fmt.Sprint(z.Prices, " prices"), nil
}

// use sells what was read, unless it has faults or looks like a part of an export.
func (f *catalogueFile) use(z *products.Report) error {
	if err := z.Err(); err != nil {
		return err
	}
	warnings := z.WarningLines()
	if before := f.sold.Load(); before != nil && 2*z.Products < before.Products() {
		shrunk := fmt.Sprintf("%s: it has %d products, less than half of the %d before", z.File, z.Products, before.Products())
		if !f.ShrinkOK {
			return refusedChange{errors.New(shrunk + ": upload all of it; if it is whole, restart the node, or run it with --products-shrink-ok")}
		}
		warnings = append(warnings, shrunk)
	}
	for _, warning := range warnings {
		f.log.Warn("the file of products is in use, but may not be what is meant", "file", z.File, "warning", warning)
	}
	f.sold.Store(z.Catalogue)
	return nil
}

func sameVersion(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

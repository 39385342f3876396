package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/internal/products"
)

const (
	productsFlag = "products"
	catalogFlag  = "catalog"
	currencyFlag = "products-currency"
	shrinkFlag   = "products-shrink-ok"

	// settled is for how long a file has to be left alone before it is read again: what is being written is not whole.
	settled = time.Second
	// catalogueEvery is how often the file is looked at: more often than others, since reading it takes time, too.
	catalogueEvery = filesEvery / 5
	// largeCatalogue is the bytes of a file from which on it is worth a collection to give back what reading it took.
	largeCatalogue = 1 << 20
)

// catalogueConfig is where a node finds what the shop sells.
type catalogueConfig struct {
	products, catalog string // files, of which one at most is given
	currency          string
	shrinkOK          bool
}

func (c *catalogueConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.products, productsFlag, "", "file of what the shop sells, as its shop system or a spreadsheet exports it, with prices such as 38.00; read again when it changes")
	f.StringVar(&c.catalog, catalogFlag, "", "like --"+productsFlag+", with prices in minor units: sku,title,price,currency,image_url")
	f.BoolVar(&c.shrinkOK, shrinkFlag, false, "take a changed file of --"+productsFlag+" that has less than half of the products")
	c.currencyFlag(f)
}

func (c *catalogueConfig) currencyFlag(f *pflag.FlagSet) {
	f.StringVar(&c.currency, currencyFlag, "", "currency of the prices for which the file of products names none, as EUR")
}

func (c *catalogueConfig) check() error {
	c.currency = strings.ToUpper(strings.TrimSpace(c.currency))
	switch _, known := rules.Decimals(c.currency); {
	case c.products != "" && c.catalog != "":
		return fmt.Errorf("--%s and --%s both say what is sold: give one of them", productsFlag, catalogFlag)
	case c.currency != "" && !known:
		return fmt.Errorf("--%s is %q, not a currency code of ISO 4217 such as EUR", currencyFlag, c.currency)
	case c.file() == "" && (c.currency != "" || c.shrinkOK):
		return fmt.Errorf("--%s and --%s need --%s", currencyFlag, shrinkFlag, productsFlag)
	}
	return nil
}

func (c *catalogueConfig) file() string { return cmp.Or(c.products, c.catalog) }

// flag returns the one that names the file.
func (c *catalogueConfig) flag() string {
	if c.catalog != "" {
		return catalogFlag
	}
	return productsFlag
}

func (c *catalogueConfig) read() (*products.Report, error) {
	return products.ReadFile(c.file(), products.Options{MinorUnits: c.catalog != "", Currency: c.currency, Now: time.Now()})
}

// watchCatalogue reads what is sold and has the node follow its file, where there is one.
func (n *node) watchCatalogue() error {
	c := n.config.access.catalogue
	if c.file() == "" {
		return nil
	}
	w, err := newCatalogueWatch(c, &n.catalogue, n.log)
	if err != nil {
		return usageError{fmt.Errorf("--%s: %w", c.flag(), err)}
	}
	n.files[c.flag()] = w
	return nil
}

// newCatalogueWatch makes what is sold what a file says, and keeps it so.
func newCatalogueWatch(c catalogueConfig, sold *atomic.Pointer[cart.Catalogue], log *slog.Logger) (*fileWatch, error) {
	f := &catalogueFile{catalogueConfig: c, sold: sold, log: log}
	if _, err := f.load(); err != nil {
		return nil, err
	}
	return &fileWatch{file: c.file(), every: catalogueEvery, log: log, load: f.load}, nil
}

// catalogueFile is a file of what a shop sells. It may be large, so it is read again only when it has changed.
type catalogueFile struct {
	catalogueConfig
	sold *atomic.Pointer[cart.Catalogue]
	log  *slog.Logger

	info fs.FileInfo // when it was last read, or nil
	err  error       // what was wrong with it then
}

// load is that of a fileWatch.
func (f *catalogueFile) load() (news any, err error) {
	info, err := os.Stat(f.file())
	if err != nil {
		return nil, err
	}
	again := f.info != nil
	if age := time.Since(info.ModTime()); again && (sameVersion(info, f.info) || age >= 0 && age < settled) {
		return nil, f.err
	}
	z, err := f.read()
	if err != nil {
		return nil, err // and it is tried again: permissions are mended without a change of the file
	}
	if info.Size() >= largeCatalogue {
		defer debug.FreeOSMemory()
	}
	if after, err := os.Stat(f.file()); again && (err != nil || !sameVersion(info, after)) {
		return nil, f.err // it was written to meanwhile
	}
	if f.info, f.err = info, f.use(z); f.err != nil {
		return nil, f.err
	}
	return fmt.Sprint(z.Prices, " prices"), nil
}

func sameVersion(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// use sells what was read, unless it has faults or looks like a part of an export.
func (f *catalogueFile) use(z *products.Report) error {
	if err := z.Err(); err != nil {
		return err
	}
	warnings := z.WarningLines()
	if before := f.sold.Load(); before != nil && 2*z.Products < before.Products() {
		shrunk := fmt.Sprintf("%s: it has %d products, less than half of the %d before", z.File, z.Products, before.Products())
		if f.products != "" && !f.shrinkOK {
			return refusedChange{errors.New(shrunk + ": upload all of it; if it is whole, restart the node, or run it with --" + shrinkFlag)}
		}
		warnings = append(warnings, shrunk)
	}
	for _, warning := range warnings {
		f.log.Warn("the file of products is in use, but may not be what is meant", "file", z.File, "warning", warning)
	}
	f.sold.Store(z.Catalogue)
	return nil
}

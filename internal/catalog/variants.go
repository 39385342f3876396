package catalog

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cartd/cart/rules"
	"cartd/internal/base/stabletext"
)

// item is the product of the current row, completed with what it inherits.
type item struct {
	sku, title, image string
	moreSKUs          []string // further products with the same row
	options           []string // the values that distinguish it from other variants
	withdrawn         *cause   // nil if its status allows selling it
	unlisted          bool     // it is sold, but not shown
	stock             *int64   // nil if it is unlimited
	blankStock        bool     // its stock is tracked, but the cell is empty
	stockRow          int      // the row that has its stock, if other SKUs may draw on that too; otherwise 0
	soldOut           bool     // its latest price allows no quantity
	unclearLimit      bool     // its sales limit is unclear
	soldSingly        bool
	soldOutStatus     string // the status, if it says that the product is sold out
	withheld          *cause // a doubtful cell that keeps the product from being sold

	product  *parent // set only for a variantRow
	ownPrice bool    // the variantRow has a price that differs from its product's
}

// parent holds the values that a product's variants inherit.
type parent struct {
	title, image         string
	withdrawn            *cause
	soldSingly, unlisted bool
	row                  int
	soldOutStatus        string
	stock                *int64
	*lead                // set only for a leadRow
}

type lead struct {
	sku, id, price, salePrice string
	inherited                 []string // the cells of system.inherits
}

// followers summarizes the rows that belong to a leadRow.
type followers struct {
	variants bool
	image    string // that of the first imageRow
}

// processRow applies the conventions of the exporting system to the current row, and adds its products to the catalog.
func (r *reader) processRow() {
	s := r.layout.system
	it := &r.item
	*it = item{sku: r.cells[sku], title: r.cells[title], image: r.firstImage()}
	r.noteType()
	role := r.role()
	switch role {
	case otherRow:
		r.noteWithdrawal(kind)
		return
	case externalRow:
		r.noteWithdrawal(kind)
		it.withdrawn = r.causeIn(kind, withdrawnByShop)
	case imageRow:
		r.follow(followers{image: it.image})
		return
	case variantRow:
		r.inheritCells(it)
	}
	it.withdrawn = cmp.Or(it.withdrawn, r.readStatus())
	it.unlisted = it.unlisted || r.unlisted()
	if r.sheetNotes.LackResults() && !r.checkFormulas(role, it.withdrawn != nil) {
		return
	}
	if it.withdrawn == nil && !r.hasAmount() && r.skipNonProduct() {
		return
	}
	r.noteContents()
	it.withdrawn = cmp.Or(it.withdrawn, r.readMissingTick())
	r.checkSuspects()
	r.readStock(it)
	it.soldSingly = r.Stock && r.maySayYes(soldSingly)
	if role != leadRow { // its option cells list the values of all variants
		it.options = r.readOptions()
	}
	sold := true
	switch {
	case role == leadRow:
		sold = r.leadVariants(it)
	case role == variantRow:
	case s.grouping == byReference:
		sold = r.groupByReference(it, role)
	case s.grouping != ungrouped:
		r.groupByTitle(it)
	}
	switch {
	case !sold, s.adjust != nil && !s.adjust(r, it), s.bareRows && r.cell(sku) == "" && r.cell(price) == "":
	case it.withdrawn != nil:
		r.countNotSold(it.sku, it.withdrawn)
		r.noteWithdrawnLimit(it)
	default:
		it.image = cmp.Or(r.cell(variantImage), it.image)
		quantities := r.readQuantities(it)
		r.addProduct(it.sku, it, quantities)
		for _, code := range it.moreSKUs {
			r.addProduct(code, it, quantities)
		}
	}
}

func (r *reader) role() role {
	if s := r.layout.system; s.roles != nil {
		what := strings.ToLower(r.cell(kind))
		for _, k := range s.roles {
			// Only WooCommerce combines types, as in "variable, virtual". Elsewhere, "Video game" is a product.
			combined := s.grouping == byReference && strings.Contains(what, k.word) && !r.isCategory(what)
			if what == k.word || combined {
				return k.role
			}
		}
	}
	return plainRow
}

// isCategory reports whether a lowercase cell under "Product type" is a phrase such as "external drives".
func (r *reader) isCategory(what string) bool {
	first, _, _ := strings.Cut(what, ",")
	_, noun, isPhrase := strings.Cut(first, " ")
	return isPhrase && !among(noun, "product subscription") && r.layout.folded[r.layout.columns[kind]] == "producttype"
}

// groupName returns the name under which the current row's product is in r.parents. starts says that the row is the
// first of a product.
func (r *reader) groupName(starts bool) string {
	switch name := r.cell(handle); {
	case name != "" || r.layout.system.grouping == byHandle:
		r.group = name
	case starts:
		r.group = "\n" + strconv.Itoa(r.row)
	}
	return r.group
}

// groupByTitle relates rows of which only a product's first has its title and status.
func (r *reader) groupByTitle(it *item) {
	previous, titled := r.group, r.cell(title) != ""
	name := r.groupName(titled)
	if name == "" || !titled {
		of := r.parentOf(name)
		it.title = cmp.Or(r.cell(title), of.title)
		it.image = cmp.Or(of.image, it.image)
		it.withdrawn = cmp.Or(it.withdrawn, of.withdrawn)
		it.unlisted = it.unlisted || of.unlisted
		return
	}
	if name == previous && !r.hasStatus() { // some tools repeat the title, but not the status
		it.withdrawn = cmp.Or(it.withdrawn, r.parentOf(name).withdrawn)
		it.unlisted = it.unlisted || r.parentOf(name).unlisted
	}
	r.setParent(name, r.asParent(it))
}

// groupByReference relates variants to the products that they name, and reports whether the row is sold itself.
func (r *reader) groupByReference(it *item, role role) bool {
	// An export may give variations the type of their parent.
	variation := role == templateRow && r.hasParent() && r.cell(price) != ""
	if role == templateRow && !variation {
		p := r.asParent(it)
		r.setParent(cleanSKU(it.sku), p)
		r.setParent("id:"+r.cell(id), p)
		r.noteWithdrawal(kind)
		return false
	}
	if !r.hasVariations && r.cells[kind] != "simple" {
		r.hasVariations = r.hasParent() || strings.Contains(strings.ToLower(r.cell(kind)), "variation")
	}
	of := r.referencedParent()
	it.title = cmp.Or(it.title, of.title)
	it.image = cmp.Or(it.image, of.image)
	it.withdrawn = cmp.Or(it.withdrawn, of.withdrawn)
	it.unlisted = it.unlisted || of.unlisted
	it.soldSingly = it.soldSingly || of.soldSingly
	r.inheritStockStatus(it, of)
	// In WooCommerce, a variation without a stock of its own has its product's.
	lacksStock := r.cell(stock) == "" && of.stock != nil && !r.allowsBackorders()
	if r.sharesStock() || lacksStock {
		it.drawOn(of)
	}
	return true
}

// isVariant reports whether the current row of a table takes its title and status from another row.
func (r *reader) isVariant() bool {
	name := r.cell(handle)
	if name == "" {
		return r.hasParent()
	}

	untitled := r.layout.has(title) && r.cell(title) == ""
	repeatsTitle := name == r.group && r.cells[title] == cmp.Or(r.parents[name], noParent).title
	return untitled || repeatsTitle
}

// hasParent reports whether the current row names another product as its parent.
func (r *reader) hasParent() bool {
	name := cmp.Or(r.cell(parentID), r.cell(parentRef))
	return !isZero(name) && name != r.cell(id) && name != r.cell(sku)
}

// referencedParent returns the product that the current row names by its id or SKU. WordPress writes the id 0 for none.
func (r *reader) referencedParent() *parent {
	if number := r.cell(parentID); !isZero(number) && r.layout.has(id) {
		return r.parentOf("id:" + number)
	}
	if r.cells[parentRef] == "" {
		return noParent
	}
	name := cleanSKU(r.cells[parentRef])
	of := r.parentOf(name)
	mayBeID := !isZero(name) && !strings.ContainsFunc(name, notDigit)
	if of == noParent && mayBeID {
		return r.parentOf("id:" + name)
	}
	return of
}

// leadVariants records a leadRow for its variants, and reports whether it is sold itself.
func (r *reader) leadVariants(it *item) bool {
	name := r.groupName(true)
	it.image = cmp.Or(it.image, r.followers[name].image)
	p := r.asParent(it)
	p.lead = &lead{sku: it.sku, id: r.cell(id), price: r.cell(price), salePrice: r.cell(salePrice)}
	for _, f := range r.layout.system.inherits {
		p.inherited = append(p.inherited, r.cells[f])
	}
	r.setParent(name, p)
	return !r.followers[name].variants
}

// inheritCells completes a variantRow from its leadRow.
func (r *reader) inheritCells(it *item) {
	r.follow(followers{variants: true})
	of := r.parentOf(r.group)
	if of.lead == nil {
		return
	}
	it.product, it.ownPrice = of, r.cell(price) != "" && r.cell(price) != of.price || !isZero(r.cell(surcharge))
	it.title = of.title
	it.image = cmp.Or(it.image, of.image)
	it.withdrawn = of.withdrawn
	it.unlisted = of.unlisted
	r.inheritStockStatus(it, of)
	if r.cell(sku) == "" && !it.ownPrice {
		it.sku = of.sku
	}
	if r.cell(stock) == "" && slices.Contains(r.layout.system.inherits, stock) {
		it.stockRow = of.row
	}
	for i, f := range r.layout.system.inherits {
		if r.cell(f) == "" {
			r.cells[f] = of.inherited[i]
		}
	}
}

// follow records that the current row belongs to a leadRow, which the next pass then reads differently.
func (r *reader) follow(f followers) {
	name := r.groupName(false)
	before := r.followers[name]
	f.variants = f.variants || before.variants
	f.image = cmp.Or(before.image, f.image)
	if f != before {
		r.followers[name] = f
		r.revised = true
	}
}

// inheritStockStatus gives a variant without a status of its own that of its product.
func (r *reader) inheritStockStatus(it *item, of *parent) {
	if r.cell(status) == "" {
		it.soldOutStatus = of.soldOutStatus
	}
}

// drawOn makes the item share its product's stock.
func (it *item) drawOn(of *parent) {
	it.stock, it.stockRow, it.blankStock = of.stock, of.row, false
}

func (r *reader) asParent(it *item) *parent {
	return &parent{
		title: it.title, image: it.image, withdrawn: it.withdrawn, soldSingly: it.soldSingly, soldOutStatus: it.soldOutStatus, stock: it.stock,
		unlisted: it.unlisted, row: r.row,
	}
}

func (r *reader) setParent(name string, p *parent) {
	r.parents[name] = p
	r.revised = r.revised || r.missed[name]
	delete(r.missed, name)
}

var noParent = new(parent)

func (r *reader) parentOf(name string) *parent {
	if name == "" {
		return noParent
	}
	p := r.parents[name]
	if p == nil {
		r.missed[name] = true
		return noParent
	}
	return p
}

func (r *reader) readOptions() (values []string) {
	s := r.layout.system
	for f := option1; f <= option6; f++ {
		if r.cells[f] == "" {
			continue
		}
		switch o := r.cell(f); {
		case o == "" || o == "Default Title" || slices.Contains(s.soleOptions, o):
		case s.optionValue != nil:
			values = append(values, submatches(s.optionValue, o)...)
		default:
			values = append(values, o)
		}
	}
	return values
}

// fullTitle appends the option values to the title, to distinguish the variants of a product.
func (it *item) fullTitle() string {
	if it.title == "" || it.options == nil {
		return it.title
	}
	return it.title + " - " + strings.Join(it.options, " / ")
}

// submatches returns the first group of each match.
func submatches(pattern *regexp.Regexp, text string) (groups []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		groups = append(groups, m[1])
	}
	return groups
}

// firstImage returns the URL of the first image in the current row.
func (r *reader) firstImage() string {
	s, url := r.layout.system, r.cell(image)
	for _, separator := range s.imageBreaks {
		url, _, _ = strings.Cut(url, separator)
	}
	if s.imageBase != "" && url != "" && !strings.Contains(url, "/") {
		return s.imageBase + url
	}
	return url
}

// orDerive ends a message about a missing SKU.
const orDerive = ", or set --products-derive-sku"

// deriveSKU returns a SKU that does not depend on the row's position, title or price, or "" if the row has neither an
// id nor a handle. Carts store it, so its form must never change.
func (r *reader) deriveSKU(it *item) string {
	var code string
	prefersHandle := r.layout.system.grouping == byHandle || !r.layout.has(id)
	switch own := r.cell(id); {
	case r.layout.has(handle) && prefersHandle:
		if r.cell(handle) != "" {
			code = strings.Join(append([]string{r.cell(handle)}, it.options...), ":")
		}
	case own == "":
	case it.product != nil: // products and variants may be numbered separately
		code = "id:" + it.product.id + ":" + own
	case strings.ContainsFunc(own, notDigit):
		code = own
	default: // a bare number could be another product's SKU
		code = "id:" + own
	}
	code = rules.CanonicalSKU(strings.Join(strings.FieldsFunc(code, stabletext.Unicode17.IsSpace), " "))
	if len(code) > rules.MaxSKU {
		sum := sha256.Sum256([]byte(code))
		suffix := "~" + hex.EncodeToString(sum[:8])
		code = strings.ToValidUTF8(code[:rules.MaxSKU-len(suffix)], "") + suffix
	}
	return code
}

// Package catalog reads a shop's products and prices from a file exported by a shop system or a spreadsheet.
//
// [Read] decodes the file (encoding.go), and parses it as delimited text (table.go), a workbook (workbook.go), JSON
// (json.go) or an XML feed (feed.go). The headings identify the exporting system (system.go), whose description and the
// user's [Mapping] determine the meaning of each column (layout.go). Missing, doubtful and suspected columns are reported
// (header.go, price_column.go, ignored.go, suspect_value.go). If the headings are too few to identify the system, the types
// of the rows (dialect.go) or the order of the columns (translation.go) may do so.
// The kinds of cells in a column decide what a blank, an x or a 1 means there (contents.go).
//
// Rows that are not products are skipped (nonproduct.go). Each other row is completed from the rows that it belongs to
// (variants.go). If it is for sale (status.go), it becomes a catalog entry (offer.go) with a price (money.go), an optional
// sale (sale.go, date.go), texts (text.go) and a quantity rule (stock.go) from counts (count.go), flags (flag.go) and
// words such as "Out of stock" (words.go).
//
// Errors, called faults, and warnings go into the [Report], as does a summary of the products that are not sold
// (unsold.go). A doubtful cell takes its product off sale. A fault rejects the file, and is for damage (damage.go), for
// prices that could be misread, and for columns whose meaning is in doubt.
//
// Text is streamed, so only the catalog stays in memory. If a later row changes the interpretation of an earlier one,
// for example by revealing the decimal separator or by sharing its SKU, the file is read again.
package catalog

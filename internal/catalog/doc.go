// Package catalog reads what a shop sells from the file that its shop system or a spreadsheet exports.
//
// [Read] has textfile decode the file, and takes it for a table (table.go) or a feed in XML (feed.go). Its headings
// tell which column has what, and whose export it is (columns.go). Each row is completed by the ways of that system
// (systems.go) and becomes an offer (offer.go), with its money (money.go), its sale (sale.go) and its texts (text.go).
// What is wrong or doubtful goes into the [Report].
//
// The file is a stream: only the catalogue stays in memory. Where a later row decides how an earlier one is to be read,
// as by its decimal sign, the file is read a second time.
package catalog

// Package database gives each region of the demo a database of its own on the user's PostgreSQL server.
//
// The user's URL may name a shop's real database. It is used only to check the server, and to create and drop the
// demo's databases. A node never gets that URL: it connects through a [Proxy], which checks that it leads to the region's
// database. Closing a proxy's connections is how the demo kills a node or stops a database, so the server keeps running.
package database

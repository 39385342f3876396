// Package reload follows the files that may change while a node runs: keys, secrets, the certificate and the catalogue.
//
// Each has a [Watch], which looks at the file periodically and at SIGHUP, puts a good change to use, and logs and reports a bad one.
// The package only reads files, and starts no goroutine: the node runs each watch.
package reload

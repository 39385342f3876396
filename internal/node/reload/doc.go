// Package reload reloads the files that may change while a node runs: keys, secrets, the TLS certificate and the
// products file.
//
// Each file has a [Watch], which checks it periodically and on SIGHUP. A valid change is applied. An invalid one is
// logged and shown in the node's status. The package never writes files and starts no goroutines; the node runs each
// watch.
package reload

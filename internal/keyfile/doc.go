// Package keyfile reads files with cluster keys, API keys and TLS key pairs, in any encoding that an editor or a shell
// may have used. It also edits cluster key files. It accesses only the files that the caller names, and its errors
// never contain a key.
package keyfile

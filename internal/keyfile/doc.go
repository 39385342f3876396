// Package keyfile reads files of cluster keys, API keys and TLS key pairs, however an editor or a shell has saved them, and
// edits those of cluster keys. It touches only the files that it is told of, and no error shows a key.
package keyfile

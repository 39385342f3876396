// Package keyfile reads cluster keys, API keys, other secrets and TLS key pairs from a [Source]: a file, in any encoding
// that an editor or a shell may have used, or the value of a setting. It also edits cluster key files. It accesses only
// the files that the caller names, and its errors never contain a key.
package keyfile

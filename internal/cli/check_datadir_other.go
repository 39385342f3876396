//go:build !unix

package cli

// checkWritable returns nil, because only a write would tell on this operating system.
func checkWritable(string) error { return nil }

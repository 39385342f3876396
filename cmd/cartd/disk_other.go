//go:build !(darwin || dragonfly || freebsd || linux)

package main

// diskOf returns nil: how much room there is, is not known on this system.
func diskOf(string) *diskStatus { return nil }

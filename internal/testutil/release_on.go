//go:build release

package testutil

const release = true

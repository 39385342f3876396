//go:build !release

package testutil

const release = false

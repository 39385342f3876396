// Package tiers checks that a tier of .ci/run runs every test. It compares the go test commands of the Makefile with the
// tests in the sources, so it notices a filter that misses a name, and a package or build tag that no command selects.
// It also checks that the scheduled workflow runs every part of the release tier.
package tiers

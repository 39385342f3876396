// Package testutil tells a test which tier is running, and finds the files and tools that it needs. Only tests import this
// package and the packages below it.
//
// Build tags select the tier: none for the default tier, "e2e" for the end-to-end tier and "release" for the release tier.
// See docs/testing.md.
package testutil

// Package testutil reports which test tier is running, and locates the files and tools that tests need. Only tests
// import this package and its subpackages.
//
// Build tags select the tier: none for the default tier, "e2e" for the end-to-end tier and "release" for the release
// tier. See docs/testing.md.
package testutil

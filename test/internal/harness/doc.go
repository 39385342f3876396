// Package harness runs cartd for the tests under test/: as a [Process], as a [Member] inside the test's own process, as a
// [Cluster] of processes on one database, as a [Site] whose network routes a test can cut, or as a [DistantShop] whose regions
// share a lossy link. It also plays the shop around the nodes: see [Merchant], [Purchase] and [SendShoppers].
//
// A package that uses the harness calls [Main] from its TestMain. Everything that the harness starts ends with the test.
package harness

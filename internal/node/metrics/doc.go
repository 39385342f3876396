// Package metrics presents a node to Prometheus: its status document, its listener and its certificate. Requests are counted
// by package api.
//
// It keeps no counts of its own, and reads what it is given at each scrape.
package metrics

// Package metrics exports a node's status, public listener and TLS certificate as Prometheus metrics. Request metrics
// are in package api.
//
// The collectors keep no state. They read their sources on every scrape.
package metrics

// Package cartload has no code: the packages below it do the work of the command cartload.
//
// Three of them make requests:
//
//   - shop: shoppers who browse and change their carts, for run, find-max and calibrate.
//   - replay: a real shop's invoices as carts, which are read back and compared.
//   - verify: the clients of package workload, their ledger and its audit.
//
// Package endpoint says where the servers are and how to talk to them. Package meter gives the workers of shop or replay to package
// loadgen, collects what that measures once a second, adds what the processes needed (usage), and returns a result.
//
// Package result is what all of them hand on: its file, its tables, the conditions that it has to hold, and the sum of several.
// Packages compare and report read results and nothing else.
//
// Packages progress and display write for terminals. Package faulty is the server with planted faults that tests all these numbers.
package cartload

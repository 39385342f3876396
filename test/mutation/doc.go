// Package mutation checks the checkers of package sim: it runs the simulation with one bug after the other in the
// sources, and each has to be caught by the checker that is there for it.
//
// When a change has made it slow, pin the seeds anew: go test ./test/mutation -pin
package mutation

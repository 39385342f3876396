// Package primary chooses among the PostgreSQL primaries that a URL lists. There are several if an old primary returns after a
// failover, or if a standby is promoted by mistake.
//
// # The rule
//
// Among the writable servers of one system, every process uses the latest timeline on which a node has written. Nodes record
// that timeline in the database, so a process that starts makes the same choice as those that run. A promoted server
// without that record is chosen only if the current one is gone. If two servers have the same timeline number, the one that
// nodes began to use later wins.
//
// A process never returns to an older timeline at another host, and with [Chooser.Remember] neither does its successor. At the
// same host, an older timeline is a restored backup.
//
// Servers are of one system if they descend from one initdb. The rule does not compare different systems, and ignores
// standbys and servers whose timeline cannot be read.
//
// # The main path
//
// A connection tries [Chooser.First] before the other hosts, and passes each server that it reaches to [Chooser.Admit]. For
// the server in use, that takes one round trip. Any other primary starts a survey of all hosts, and a new choice.
//
// [Chooser.Watch] repeats the survey, to report a second primary and to follow nodes that have moved. Pools then drop the
// connections that [Chooser.Abandoned] reports.
package primary

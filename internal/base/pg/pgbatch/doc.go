// Package pgbatch sends a batch of statements to PostgreSQL in one round trip, even if they are new to the connection.
//
// The driver spends an extra round trip on new statements, to learn the types of their parameters and results. A
// [Sender] instead derives the types of the parameters from the Go types of the arguments, and requests all results in
// binary format. It can therefore prepare and run a statement in the same round trip.
//
// An argument's Go type must thus suit its parameter: int64 for BIGINT, string for TEXT, []byte for BYTEA, and so on. The
// server infers the type of an untyped nil. Results must have types that the driver can decode from binary format.
package pgbatch

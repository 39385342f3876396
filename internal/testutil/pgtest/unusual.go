package pgtest

// UnusualSettings are defaults that other applications can give a server, and that change how it reads or writes values.
var UnusualSettings = []string{
	"DateStyle=SQL,DMY", "IntervalStyle=sql_standard", "TimeZone=Pacific/Chatham", "bytea_output=escape",
	"standard_conforming_strings=off", "default_transaction_isolation=serializable",
}

// Package clientlimit limits what each client address may use: requests per second ([Rate]), concurrent requests
// ([Concurrency]) and amounts per period ([Quota]). A [Finder] determines the address of a client behind proxies.
//
// All limits are safe for concurrent use, and take the time as an argument.
package clientlimit
